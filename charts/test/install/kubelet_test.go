package install

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	core "k8s.io/client-go/kubernetes/typed/core/v1"
)

// runPods stands in for the kubelet: it starts the pods of a namespace until the test ends.
func (c *cluster) runPods(t *testing.T, namespace string) {
	config := rest.CopyConfig(c.config)
	config.QPS = -1
	api, err := core.NewForConfig(config)
	check(t, err)
	done := make(chan error)
	go func() {
		var last error
		for {
			select {
			case <-t.Context().Done():
				done <- last
				return
			case <-time.After(500 * time.Millisecond):
			}
			if err := startPending(t.Context(), api, namespace); t.Context().Err() == nil {
				last = err // the next round tries again
			}
		}
	}()
	t.Cleanup(func() {
		if err := <-done; err != nil && t.Failed() {
			t.Log(err)
		}
	})
}

// startPending reports the pods of jobs and tests as complete, and others as ready.
func startPending(ctx context.Context, api core.CoreV1Interface, namespace string) error {
	pods, err := api.Pods(namespace).List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Pending"})
	if err != nil {
		return err
	}
	for _, pod := range pods.Items {
		for _, container := range pod.Spec.Containers {
			if err := checkVariables(ctx, api, namespace, container); err != nil {
				return fmt.Errorf("pod %s cannot start: %w", pod.Name, err)
			}
		}
		if err := bindClaims(ctx, api.PersistentVolumeClaims(namespace), pod.Spec.Volumes); err != nil {
			return fmt.Errorf("pod %s cannot start: %w", pod.Name, err)
		}
		pod.Status.Phase = corev1.PodSucceeded
		if pod.Spec.RestartPolicy == corev1.RestartPolicyAlways {
			pod.Status.Phase = corev1.PodRunning
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}}
		}
		if _, err := api.Pods(namespace).UpdateStatus(ctx, &pod, metav1.UpdateOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// bindClaims reports the claims of a pod as bound. It returns an error if one is missing.
func bindClaims(ctx context.Context, claims core.PersistentVolumeClaimInterface, volumes []corev1.Volume) error {
	for _, volume := range volumes {
		if volume.PersistentVolumeClaim == nil {
			continue
		}
		claim, err := claims.Get(ctx, volume.PersistentVolumeClaim.ClaimName, metav1.GetOptions{})
		if err != nil {
			return err
		}
		claim.Status.Phase = corev1.ClaimBound
		if _, err := claims.UpdateStatus(ctx, claim, metav1.UpdateOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// checkVariables returns an error if a source of the container's variables is missing.
func checkVariables(ctx context.Context, api core.CoreV1Interface, namespace string, container corev1.Container) error {
	for _, from := range container.EnvFrom {
		if ref := from.ConfigMapRef; ref != nil {
			if _, err := api.ConfigMaps(namespace).Get(ctx, ref.Name, metav1.GetOptions{}); err != nil {
				return err
			}
		}
	}
	for _, variable := range container.Env {
		if variable.ValueFrom == nil || variable.ValueFrom.SecretKeyRef == nil {
			continue
		}
		ref := variable.ValueFrom.SecretKeyRef
		secret, err := api.Secrets(namespace).Get(ctx, ref.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if _, ok := secret.Data[ref.Key]; !ok {
			return fmt.Errorf("the Secret %s has no key %s", ref.Name, ref.Key)
		}
	}
	return nil
}
