#!/usr/bin/env bash
# Lints and type checks of the scripts, without installing the clients. Needs Debian's shellcheck and rubocop,
# a JDK, Python and Node.js. LINT_CACHE=DIR keeps the linters between runs.
set -euo pipefail
cd "$(dirname "$0")/../.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
tools=${LINT_CACHE:-$scratch}
mkdir -p "$tools"

shellcheck --external-sources .ci/* ops/*.sh ops/chart/files/*.sh ops/debian/p* tests/{backup-*,embed,migrate-tpcc,packages,parts,planted,prometheus}.sh tests/{console,deploy}/*.sh \
  tests/clients/*.sh tests/clients/*/*.sh tests/released/{backup,binaries,flags,open,upgrade}.sh \
  benches/run benches/{panics,postgres,vectors,vectors/prepare}.sh
rubocop --cache false --format simple --config tests/clients/.rubocop.yml tests/clients/rails
javac -Xlint:all -Werror -d "$scratch" tests/clients/jdbc/*.java

[ -d "$tools/venv" ] || python3 -m venv "$tools/venv"
"$tools/venv/bin/pip" install --quiet --disable-pip-version-check 'ruff==0.14.*' 'mypy==1.18.*' 'yamllint==1.*'
"$tools/venv/bin/yamllint" --strict --config-file ops/.yamllint.yaml ops tests/deploy
"$tools/venv/bin/ruff" check --no-cache tests/clients tests/deploy tests/sick benches
mypy() { "$tools/venv/bin/mypy" --cache-dir "$tools/mypy" --disallow-untyped-defs --ignore-missing-imports --no-error-summary "$@"; }
mypy benches/*.py
for folder in tests/sick benches/{counts,queries,report,vectors}; do MYPYPATH=benches mypy "$folder"; done
for client in tests/clients/*.py tests/clients/*/ tests/deploy/; do
  [ -f "$client" ] || compgen -G "$client*.py" >/dev/null || continue
  mypy "$client"
done

# The clients are not installed, so here their modules have no types.
for client in prisma pg-boss sequelize graphile-worker typeorm kysely pg-logical-replication; do cp "tests/clients/$client/app.mjs" "$tools/$client.mjs"; done
mkdir -p "$tools/console"
cp tests/console/*.mjs engine/src/http/console/console.js "$tools/console"
cd "$tools"
npm install --prefix . --silent --ignore-scripts --no-audit --no-fund eslint@9 @eslint/js@9 typescript@5 @types/node@20 globals@16 playwright-core@1
echo 'import js from "@eslint/js"; export default [js.configs.recommended];' >eslint.config.mjs
printf 'declare module "%s";\n' '@prisma/*' pg-boss sequelize graphile-worker typeorm kysely 'kysely/*' pg pg-cursor \
  pg-logical-replication >clients.d.ts
node_modules/.bin/eslint {prisma,pg-boss,sequelize,graphile-worker,typeorm,kysely,pg-logical-replication}.mjs
node_modules/.bin/tsc --noEmit --allowJs --checkJs --strictNullChecks --skipLibCheck --module nodenext --target es2022 \
  {prisma,pg-boss,sequelize,graphile-worker,typeorm,kysely,pg-logical-replication}.mjs clients.d.ts
echo 'import js from "@eslint/js"; import globals from "globals";
  export default [js.configs.recommended, { files: ["**/*.js"], languageOptions: { globals: globals.browser } }];' >console/eslint.config.mjs
(cd console && ../node_modules/.bin/eslint .)
node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --module nodenext --target es2022 \
  console/{console.js,console.test.mjs,screenshots.mjs}
