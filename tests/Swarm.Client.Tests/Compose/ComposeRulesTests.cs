// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Checks the exact errors for invalid files. Each error gives the file, the line, and what to do.</summary>
public sealed class ComposeRulesTests
{
    private static readonly string[] _rules =
    [
        .. typeof(ComposeRules).GetFields(BindingFlags.Public | BindingFlags.Static).Select(static f => ((SpecRule)f.GetValue(null)!).Id),
    ];

    // The rule ID, the file, and the start of the error message.
    private static readonly (string Rule, string Text, string Message)[] _files =
    [
        (
            "compose-unknown-key",
            "services:\n  web:\n    image: nginx\n    enviroment: { A: 1 }\n    colour: red\n",
            "compose.yml:4: services.web.enviroment is not a valid Compose key: use environment. Other unknown keys: colour on line 5"
        ),
        ("compose-unknown-key", "servces: {}\n", "compose.yml:1: servces is not a valid Compose key: use services"),
        ("compose-unknown-key", "services: { a: { image: a, zzzzzz: 1 } }", "compose.yml:1: services.a.zzzzzz is not a valid Compose key"),
        ("compose-kind", "services:\n  - web\n", "compose.yml:2: services must be a mapping, not a list"),
        ("compose-kind", "- a\n", "compose.yml:1 must be a mapping, not a list"),
        ("compose-kind", "services:\n  web:\n    image: [nginx]\n", "compose.yml:3: services.web.image must be a scalar, not a list"),
        ("compose-kind", "services: { web: { image: a, ports: 80 } }", "compose.yml:1: services.web.ports must be a list, not a scalar"),
        ("compose-repeated-key", "services: {}\nservices: {}\n", "compose.yml:2: services is a duplicate key: remove one of them"),
        ("compose-value", "", "compose.yml:1: the file is empty"),
        ("compose-value", "services:\n  web: {}\n", "compose.yml:2: services.web: the image is missing: set an image such as nginx:alpine"),
        (
            "compose-value",
            "services:\n  web:\n    image: Nginx\n",
            "compose.yml:3: services.web.image: \"Nginx\" is not a valid image reference: use a lowercase name, such as nginx:alpine or "
                + "registry.example/team/app:1.0"
        ),
        (
            "compose-value",
            "services:\n  web:\n    image: a\n    stop_grace_period: 10\n",
            "compose.yml:4: services.web.stop_grace_period: \"10\" is not valid: use a duration such as 10s or 1h30m"
        ),
        (
            "compose-value",
            "services:\n  web:\n    image: a\n    ports:\n      - 80\n      - 8080:http\n",
            "compose.yml:6: services.web.ports: \"8080:http\" is not valid: http is not a port number from 0 to 65535"
        ),
        (
            "compose-value",
            "services: { web: { image: a, deploy: { mode: all } } }",
            "compose.yml:1: services.web.deploy.mode: \"all\" is not valid: use replicated, global, replicated-job or global-job"
        ),
        (
            "compose-value",
            "services:\n  web:\n    image: a\n    deploy:\n      mode: global\n      replicas: 2\n",
            "compose.yml:6: services.web.deploy.replicas: mode global runs one task per node: remove this key, or use another mode"
        ),
        (
            "compose-value",
            "services: { web: { image: a, volumes: ['a:b:c:d'] } }",
            "compose.yml:1: services.web.volumes: \"a:b:c:d\" is not a valid mount: use SOURCE:TARGET or SOURCE:TARGET:ro, such as "
                + "data:/var/lib/data"
        ),
        (
            "compose-value",
            "services: { web: { image: a, volumes: [{ type: bind, source: /a, target: /b, tmpfs: { size: 1m } }] } }",
            "compose.yml:1: services.web.volumes.tmpfs: these options apply only to mounts of type tmpfs, not bind"
        ),
        (
            "compose-value",
            "services:\n  web:\n    image: a\n    deploy:\n      placement:\n        constraints: [node.role]\n",
            "compose.yml:6: services.web.deploy.placement.constraints: "
        ),
        (
            "compose-value",
            "services: { web: { image: a } }\nsecrets:\n  pw: { file: pw.txt }\n",
            $"compose.yml:3: secrets.pw.file: cannot read {Composed.PathOf("pw.txt")}: it does not exist"
        ),
        (
            "compose-value",
            "services: { web: { image: a } }\nsecrets:\n  pw:\n",
            "compose.yml:3: secrets.pw: the data is missing: add a file or environment key, or external: true if the object already exists"
        ),
        (
            "compose-value",
            "services:\n  web: { image: a, env_file: web.env }\n",
            $"compose.yml:2: services.web.env_file: cannot read {Composed.PathOf("web.env")}: it does not exist"
        ),
        ("compose-value", "include: [{}]", "compose.yml:1: include: the key path is missing"),
        (
            "compose-value",
            "services: { web: { x-swarm-process: {} } }",
            "compose.yml:1: services.web.x-swarm-process: the command is missing"
        ),
        (
            "compose-variable",
            "services:\n  web:\n    image: ${NOT_SET:?add the image}\n",
            "compose.yml:3: services.web.image: the required variable NOT_SET has no value: add the image"
        ),
        (
            "compose-template",
            "services:\n  web:\n    image: a${\n",
            "compose.yml:3: services.web.image: invalid variable syntax in \"a${\""
        ),
        (
            "compose-undefined",
            "services:\n  web:\n    image: a\n    networks:\n      - front\n",
            "compose.yml:5: services.web.networks: there is no network \"front\": add it to the top-level networks section"
        ),
        (
            "compose-undefined",
            "services: { web: { image: a, volumes: ['data:/d'] } }",
            "compose.yml:1: services.web.volumes: there is no volume \"data\": add it to the top-level volumes section"
        ),
        (
            "compose-undefined",
            "services:\n  web:\n    image: a\n    depends_on: [db]\n",
            "compose.yml:4: services.web.depends_on: there is no service \"db\": add it to the top-level services section"
        ),
        (
            "compose-circle",
            "services:\n  a: { image: a, depends_on: [b] }\n  b: { image: b, depends_on: [a] }\n  c: { image: c, depends_on: [a] }\n",
            "compose.yml:2: services.a.depends_on: circular dependency: a, b"
        ),
        (
            "compose-circle",
            "services:\n  a: { extends: b }\n  b: { extends: a }\n",
            "compose.yml:3: services.b.extends: circular dependency: a, b"
        ),
        ("compose-yaml", "services:\n  web: *base\n", "compose.yml:2: services.web: invalid YAML: the anchor &base is not defined"),
        ("compose-unreadable", "include: [other.yml]", $"cannot read {Composed.PathOf("other.yml")}: it does not exist"),
    ];

    public static TheoryData<string, string, string> Files
    {
        get
        {
            var data = new TheoryData<string, string, string>();
            foreach ((string rule, string text, string message) in _files)
            {
                data.Add(rule, text, message);
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Files))]
    public void Parse_WrongFile_SaysWhereAndWhatToDo(string rule, string text, string message)
    {
        SwarmException error = Composed.Reject(text);

        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
        Assert.Equal(rule, error.Reason);
        Assert.DoesNotContain('\n', error.Message);
    }

    [Fact]
    public void Parse_NameOfTheStack_IsChecked() =>
        MessageAssert.Mentions(
            Assert.Throws<SwarmException>(static () => ComposeFile.Parse("my stack", "services: {}")).Message,
            "\"my stack\"",
            "stack name"
        );

    // YamlReaderTests and the test above cover the other two rules.
    [Fact]
    public void Rules_HaveAFileThatViolatesThem() =>
        Assert.Equal(
            ["compose-size", "compose-stack-name"],
            _rules.Except(_files.Select(static f => f.Rule)).Order(StringComparer.Ordinal)
        );

    [Fact]
    public void Include_WithTheSameKey_IsRejected() =>
        MessageAssert.Mentions(
            Composed.Reject("include: [db.yml]\nservices: { web: { image: a } }", ("db.yml", "services: { web: { image: a } }")).Message,
            "compose.yml:2: services.web",
            "db.yml",
            "same key",
            "line 1"
        );

    [Fact]
    public void Include_OfItself_IsRejected() =>
        Assert.Equal(
            "a.yml:1: circular dependency: a.yml, b.yml",
            Composed.Reject("include: [a.yml]", ("a.yml", "include: [b.yml]"), ("b.yml", "include: [a.yml]")).Message
        );

    [Fact]
    public void Error_InAnotherFile_HasItsName() =>
        Assert.StartsWith(
            "lib/a.yml:3: services.web.imagee is not a valid Compose key",
            Composed.Reject("include: [lib/a.yml]", ("lib/a.yml", "services:\n  web:\n    imagee: a\n")).Message,
            StringComparison.Ordinal
        );
}
