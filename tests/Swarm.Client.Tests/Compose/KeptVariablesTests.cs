// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose.Tests;

/// <summary>
/// Tests output that preserves the files' variables. A reader that interpolates them later must get the same services as from the original
/// files.
/// </summary>
public sealed class KeptVariablesTests
{
    private static readonly Dictionary<string, string> _variables = new(StringComparer.Ordinal)
    {
        ["NUMBER"] = "2",
        ["FLAG"] = "true",
        ["TIME"] = "1m30s",
        ["SIZE"] = "64m",
        ["PORT"] = "8080",
        ["ADDRESS"] = "10.0.0.5",
        ["DIR"] = "/srv",
        ["STAGE"] = "prod",
        ["NAME"] = "back",
        ["SERVICE"] = "db",
        ["WORDS"] = "a b",
        ["RESTART"] = "always",
        ["PRICE"] = "5$NUMBER",
    };

    [Theory]
    [InlineData("deploy: { replicas: '${NUMBER}', update_config: { delay: '${TIME}' }, resources: { limits: { memory: '${SIZE}' } } }")]
    [InlineData("mem_limit: ${SIZE}\n    read_only: ${FLAG}\n    restart: ${RESTART}\n    ulimits: { nofile: 5 }")]
    [InlineData("ports: ['${PORT}:80', { target: 81, published: '${NUMBER}' }]")]
    [InlineData("tmpfs: ['/run:size=${SIZE}', /tmp]\n    volumes: [/cache]")]
    [InlineData("volumes: ['${DIR}/a:/a', { type: bind, source: '${DIR}/b', target: /b }, './c:/c']")]
    [InlineData("env_file: web.env")]
    [InlineData("env_file: [web.env, '${STAGE}.env']")]
    [InlineData("env_file: { path: '${STAGE}.env', required: '${FLAG}' }")]
    [InlineData("environment: [PRICE]")]
    [InlineData("environment: ['${NAME}_URL=x', 'B=${WORDS}']\n    env_file: web.env")]
    [InlineData("labels: ['${NAME:-a=b}=c']")]
    [InlineData("networks: ['${NAME}']\n    depends_on: ['${SERVICE}']")]
    [InlineData("healthcheck: { test: 'curl ${NAME}', interval: '${TIME}', retries: '${NUMBER}' }\n    command: run ${WORDS}")]
    [InlineData("extends: { service: '${SERVICE}' }\n    user: ${NAME}")]
    public void Format_Service_KeepsItsVariables(string keys)
    {
        string text = "services:\n  db: { image: postgres }\n  web:\n    image: nginx\n    " + keys + "\nnetworks: { back: }\n";

        string kept = RequireSameServices(["/app/compose.yml"], ("compose.yml", text), ("web.env", "A=1$\nB=2\n"), ("prod.env", "A=3\n"));

        Assert.Equal(text.Split("${").Length, kept.Split("${").Length);
    }

    [Fact]
    public void Format_SeveralFiles_KeepsTheirVariables() =>
        RequireSameServices(
            ["/app/a.yml", "/app/b.yml"],
            ("a.yml", "include: ['${STAGE}.yml']\nservices: { web: { image: nginx, dns: '${ADDRESS}', environment: { A: 1 } } }"),
            ("b.yml", "services: { web: { dns: 8.8.8.8, environment: ['${NAME}=2'] } }"),
            ("prod.yml", "services: { log: { image: busybox } }")
        );

    // The later service's variables take precedence, even if they come from files.
    [Theory]
    [InlineData("env_file: web.env", "env_file: ['${STAGE}.env']")]
    [InlineData("env_file: ['${STAGE}.env']", "env_file: web.env")]
    [InlineData("env_file: ['${STAGE}.env', web.env]", "env_file: ['${STAGE}.env']")]
    [InlineData("env_file: ['${STAGE}.env']", "env_file: !override web.env")]
    [InlineData("env_file: ['${STAGE}.env']", "environment: !override { B: 5 }")]
    [InlineData("environment: { A: 5 }", "env_file: web.env")]
    [InlineData("environment: { A: 5 }", "env_file: [web.env, '${NAME}.env']")]
    public void Format_VariablesOfTwoServices_KeepTheirPriority(string first, string second)
    {
        (string Path, string Text)[] variables = [("web.env", "A=1\nB=2\n"), ("prod.env", "A=3\n"), ("back.env", "C=4\n")];

        RequireSameServices(
            ["/app/compose.yml"],
            [("compose.yml", $"services: {{ base: {{ image: nginx, {first} }}, web: {{ extends: base, {second} }} }}"), .. variables]
        );
        RequireSameServices(
            ["/app/a.yml", "/app/b.yml"],
            [
                ("a.yml", $"services: {{ web: {{ image: nginx, {first} }} }}"),
                ("b.yml", $"services: {{ web: {{ {second} }} }}"),
                .. variables,
            ]
        );
    }

    // Bundles have no variables, but their strings may contain dollar signs.
    [Fact]
    public void Format_Bundle_KeepsItsDollarSigns() =>
        RequireSameServices(
            ["/app/shop.dab"],
            ("shop.dab", """{ "Version": "0.1", "Services": { "web": { "Image": "nginx", "Args": ["$HOME", "${NAME}"] } } }""")
        );

    private static string RequireSameServices(string[] paths, params (string Path, string Text)[] files)
    {
        ComposeOptions options = Composed.With(files);
        options.Variables = _variables;
        IReadOnlyList<ServiceSpec> expected = ComposeFile.Load("st", paths, options).Services;

        options.KeepVariables = true;
        string kept = ComposeFile.Format(paths, options);
        options.KeepVariables = false;

        Assert.Equal(expected, ComposeFile.Parse("st", kept, options).Services);
        return kept;
    }
}
