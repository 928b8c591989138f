// run.sh runs ESLint from the root of the repository, so the patterns are relative to the root.
import js from '@eslint/js'
import { defineConfig } from 'eslint/config'
import hooks from 'eslint-plugin-react-hooks'
import globals from 'globals'
import ts from 'typescript-eslint'

export default defineConfig(
  js.configs.recommended,
  { files: ['**/*.{js,mjs,cjs}'], languageOptions: { globals: globals.node } },
  {
    files: ['**/*.{ts,tsx,mts,cts}'],
    ignores: ['**/test/**'],
    extends: [ts.configs.strictTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: `${import.meta.dirname}/../..` } },
  },
  { files: ['**/test/**/*.{ts,tsx,mts,cts}'], extends: [ts.configs.recommended] },
  { files: ['clients/web/{src,demo}/**/*.{ts,tsx}'], plugins: { hooks }, rules: { 'hooks/rules-of-hooks': 'error' } },
  {
    files: ['**/*.{ts,tsx,mts,cts}'],
    // `const { omitted, ...rest } = object` is how JavaScript copies an object without a property.
    rules: { '@typescript-eslint/no-unused-vars': ['error', { ignoreRestSiblings: true }] },
  },
)
