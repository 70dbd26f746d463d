// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose.Tests;

/// <summary>Tests everything that combines several files or services: merging, extensions, profiles, bundles and dependencies.</summary>
public sealed class ComposeFileTests
{
    [Fact]
    public void Load_SeveralFiles_MergesThemByTheRulesOfTheSpecification()
    {
        const string First = """
            services:
              web:
                image: nginx:1
                command: [a, b]
                environment: { A: 1, B: 1 }
                ports: ["8080:80", "8443:443"]
                volumes: ["one:/data", "/cache"]
                dns: [1.1.1.1]
                labels: { x: 1 }
                deploy: { replicas: 2, resources: { limits: { memory: 64m } } }
            volumes: { one: , two: }
            """;
        const string Second = """
            services:
              web:
                image: nginx:2
                command: [c]
                environment: [B=2]
                ports: ["8080:81"]
                volumes: ["two:/data"]
                dns: 8.8.8.8
                labels: !reset
                deploy: { resources: { limits: { cpus: 2 } } }
              other: { image: busybox }
            """;

        Stack stack = Load([First, Second]);

        ServiceSpec web = stack.Services[0];
        ContainerSpec container = web.Task.Container;
        Assert.Equal(["st_web", "st_other"], stack.Services.Select(static s => s.Annotations.Name));
        Assert.Equal("nginx:2", container.Image);
        Assert.Equal(["c"], container.Args);
        Assert.Equal(["A=1", "B=2"], container.Env);
        Assert.Equal([(8080U, 81U), (8443U, 443U)], web.Endpoint.Ports.Select(static p => (p.PublishedPort, p.TargetPort)));
        Assert.Equal([("st_two", "/data"), ("", "/cache")], container.Mounts.Select(static m => (m.Source, m.Target)));
        Assert.Equal(["1.1.1.1", "8.8.8.8"], container.DnsConfig.Nameservers);
        Assert.Equal([StackLabels.Namespace], container.Labels.Keys);
        Assert.Equal(
            (2UL, 64L << 20, 2_000_000_000L),
            (web.Replicated.Replicas, web.Task.Resources.Limits.MemoryBytes, web.Task.Resources.Limits.NanoCpus)
        );
    }

    [Fact]
    public void Load_Override_ReplacesInsteadOfMerging()
    {
        Stack stack = Load([
            "services: { web: { image: nginx, ports: ['80:80'], environment: { A: 1 } } }",
            "services: { web: { ports: !override ['81:81'], environment: !override { B: 2 } } }",
        ]);

        Assert.Equal([81U], stack.Services[0].Endpoint.Ports.Select(static p => p.PublishedPort));
        Assert.Equal(["B=2"], stack.Services[0].Task.Container.Env);
    }

    // The long form stores these values under different keys.
    [Theory]
    [InlineData("scale: !reset\n    mem_limit: !reset", "1 replicas, 0 MiB: A=1 B=1: /cache /run")]
    [InlineData("deploy: !reset\n    mem_limit: 32m", "1 replicas, 32 MiB: A=1 B=1: /cache /run")]
    [InlineData("env_file: !reset []", "3 replicas, 64 MiB: B=1: /cache /run")]
    [InlineData("env_file: !override other.env", "3 replicas, 64 MiB: B=1 C=1: /cache /run")]
    [InlineData("tmpfs: !reset", "3 replicas, 64 MiB: A=1 B=1: /cache")]
    [InlineData("tmpfs: !override /tmp", "3 replicas, 64 MiB: A=1 B=1: /cache /tmp")]
    [InlineData("environment: { B: !reset }", "3 replicas, 64 MiB: A=1: /cache /run")]
    public void Load_TagOfAMovedKey_ChangesTheEarlierFile(string keys, string expected)
    {
        const string First = """
            services:
              web:
                image: nginx
                scale: 3
                mem_limit: 64m
                env_file: web.env
                environment: { B: 1 }
                tmpfs: /run
                volumes: [/cache]
            """;
        ComposeOptions options = Composed.With(
            ("1.yml", First),
            ("2.yml", "services:\n  web:\n    " + keys + "\n"),
            ("web.env", "A=1\n"),
            ("other.env", "C=1\n")
        );

        ServiceSpec web = Assert.Single(ComposeFile.Load("st", ["/app/1.yml", "/app/2.yml"], options).Services);

        ContainerSpec container = web.Task.Container;
        string mounts = string.Join(' ', container.Mounts.Select(static m => m.Target));
        Assert.Equal(
            expected,
            $"{web.Replicated.Replicas} replicas, {web.Task.Resources.Limits.MemoryBytes >> 20} MiB: {string.Join(' ', container.Env)}: {mounts}"
        );
    }

    [Theory]
    [InlineData("!reset []", "/cache /work")]
    [InlineData("!override /tmp", "/cache /work /tmp")]
    public void Load_TagOfTmpfs_KeepsTheMountsOfVolumes(string tmpfs, string expected)
    {
        const string First = """
            x-mounts: &mounts [/cache, { type: tmpfs, target: /work }]
            services:
              web: { image: nginx, tmpfs: /run, volumes: [/cache, { type: tmpfs, target: /work }] }
              worker: { image: nginx, tmpfs: [/run], volumes: *mounts }
            """;

        Stack stack = Load([First, $"services: {{ web: {{ tmpfs: {tmpfs} }}, worker: {{ tmpfs: {tmpfs} }} }}"]);

        Assert.Equal(
            [expected, expected],
            stack.Services.Select(static s => string.Join(' ', s.Task.Container.Mounts.Select(static m => m.Target)))
        );
    }

    // Values under x- keys have no long form.
    [Theory]
    [InlineData("{ db: { condition: service_healthy } }", "[db]")]
    [InlineData("[db]", "{ db: { condition: service_healthy } }")]
    public void Format_ExtensionsWithDifferentForms_UsesTheLaterValue(string first, string second)
    {
        ComposeOptions options = Composed.With(
            ("1.yml", $"x-common: {{ depends_on: {first} }}"),
            ("2.yml", $"x-common: {{ depends_on: {second} }}")
        );

        Assert.Equal(ComposeFile.Format(["/app/2.yml"], options), ComposeFile.Format(["/app/1.yml", "/app/2.yml"], options));
    }

    [Fact]
    public void Load_OverrideWithMovedKeys_StillReplacesTheEarlierValue()
    {
        ComposeOptions options = Composed.With(
            ("1.yml", "services: { web: { image: nginx, environment: { A: 1 }, volumes: [/cache] } }"),
            ("2.yml", "services: { web: { environment: !override { B: 1 }, env_file: c.env, volumes: !reset [], tmpfs: /run } }"),
            ("c.env", "C=1\n")
        );

        ContainerSpec container = Assert.Single(ComposeFile.Load("st", ["/app/1.yml", "/app/2.yml"], options).Services).Task.Container;

        Assert.Equal(["B=1", "C=1"], container.Env);
        Assert.Equal("/run", Assert.Single(container.Mounts).Target);
    }

    [Theory]
    [InlineData("environment: !override { C: 3 }", "A=file C=3")]
    [InlineData("environment: !reset {}", "A=file")]
    [InlineData("env_file: !reset []", "A=1 B=2")]
    public void Load_ResetOfEnvironmentOrEnvFile_KeepsTheOther(string reset, string variables)
    {
        ComposeOptions options = Composed.With(
            ("1.yml", "services: { web: { image: nginx, environment: { A: 1, B: 2 }, env_file: a.env } }"),
            ("2.yml", $"services: {{ web: {{ {reset} }} }}"),
            ("a.env", "A=file\n")
        );

        Stack stack = ComposeFile.Load("st", ["/app/1.yml", "/app/2.yml"], options);

        Assert.Equal(variables, string.Join(' ', Assert.Single(stack.Services).Task.Container.Env));
    }

    [Fact]
    public void Extends_ServicesOfBothFiles_InheritTheirKeys()
    {
        const string Main = """
            services:
              web:
                extends: { file: lib/common.yml, service: base }
                environment: { B: 2 }
              worker:
                extends: web
                command: work
            """;
        const string Common = """
            services:
              base:
                extends: small
                volumes: ["./html:/html"]
                environment: { A: 1, B: 1 }
              small:
                image: nginx
                profiles: [never]
            """;

        Stack stack = Composed.Read(Main, ("lib/common.yml", Common));

        Assert.All(stack.Services, static s => Assert.Equal("nginx", s.Task.Container.Image));
        Assert.All(stack.Services, static s => Assert.Equal(["A=1", "B=2"], s.Task.Container.Env));
        Assert.All(stack.Services, static s => Assert.Equal(Composed.PathOf("lib/html"), s.Task.Container.Mounts[0].Source));
        Assert.Equal(["work"], stack.Services[1].Task.Container.Args);
    }

    [Theory]
    [InlineData("", "web")]
    [InlineData("debug", "web shell")]
    [InlineData("debug,tools", "web shell lint")]
    [InlineData("*", "web shell lint")]
    public void Profiles_Selected_AddTheirServices(string profiles, string services)
    {
        const string Text = """
            services:
              web: { image: nginx }
              shell: { image: busybox, profiles: [debug, tools] }
              lint: { image: busybox, profiles: tools }
            """;
        ComposeOptions options = Composed.With();
        options.Profiles = profiles.Split(',');

        Stack stack = ComposeFile.Parse("st", Text, options);
        options.Profiles = [];
        options.Variables = new Dictionary<string, string> { ["COMPOSE_PROFILES"] = profiles };

        Assert.Equal(services, string.Join(' ', stack.Services.Select(static s => s.Annotations.Name["st_".Length..])));
        Assert.Equal(stack.Services, ComposeFile.Parse("st", Text, options).Services);
    }

    [Fact]
    public void Bundle_OfDocker112_BecomesAStack()
    {
        const string Bundle = """
            {
              "Version": "0.1",
              "Services": {
                "web": {
                  "Image": "nginx@sha256:0123456789012345678901234567890123456789012345678901234567890123",
                  "Command": ["/start"], "Args": ["$HOME"], "Env": ["A=1"], "Labels": { "tier": "front" },
                  "Ports": [ { "Port": 80, "Protocol": "tcp" } ], "Networks": ["front"], "User": "www", "WorkingDir": "/srv"
                }
              }
            }
            """;

        Stack stack = ComposeFile.Load("st", ["/app/shop.dab"], Composed.With(("shop.dab", Bundle)));

        ServiceSpec web = Assert.Single(stack.Services);
        Assert.Equal(["/start"], web.Task.Container.Command);
        Assert.Equal(["$HOME"], web.Task.Container.Args);
        Assert.Equal(("front", "front"), (web.Annotations.Labels["tier"], web.Task.Container.Labels["tier"]));
        Assert.Equal((80U, 0U), (web.Endpoint.Ports[0].TargetPort, web.Endpoint.Ports[0].PublishedPort));
        Assert.Equal("st_front", Assert.Single(stack.Networks).Annotations.Name);
    }

    [Fact]
    public void DependsOn_Services_SetsTheStartOrder()
    {
        const string Text = """
            services:
              web:
                image: nginx
                depends_on:
                  db: { condition: service_healthy }
                  import: { condition: service_completed_successfully }
                  off: { condition: service_started }
                  missing: { required: false }
              db: { image: postgres }
              import: { image: busybox, depends_on: [db] }
              off: { image: busybox, deploy: { replicas: 0 } }
            """;

        Stack stack = Composed.Read(Text);

        Assert.Equal("st_db,st_import:completed", stack.Services[0].Annotations.Labels[TaskSettings.StartAfterLabel]);
        Assert.Equal("st_db", stack.Services[2].Annotations.Labels[TaskSettings.StartAfterLabel]);
        Assert.Equal(RestartPolicy.Types.RestartCondition.OnFailure, stack.Services[2].Task.Restart.Condition);
        Assert.Empty(stack.Warnings);
    }

    [Fact]
    public void Process_Service_RunsWithoutAnImage()
    {
        const string Text = """
            services:
              web:
                image: nginx
                command: nginx -g "daemon off;"
                environment: { A: 1, B: }
                secrets: [pw]
                volumes: [{ type: cluster, source: data, target: /data }, "/tmp:/tmp"]
                tty: true
                x-swarm-process: { command: python3 -m http.server, running_when_listening: true }
              small: { x-swarm-process: sleep 100 }
            secrets: { pw: { environment: TAG } }
            volumes: { data: { name: files } }
            """;

        Stack stack = Composed.Read(Text);

        Assert.Equal(
            ExpectedSpec.Parse<ServiceSpec>(
                """
                {
                  "annotations": { "name": "st_web", "labels": { "com.docker.stack.namespace": "st" } },
                  "task": {
                    "generic": {
                      "kind": "process",
                      "payload": {
                        "@type": "type.googleapis.com/swarm.ext.v1.ProcessSpec",
                        "command": "python3", "args": [ "-m", "http.server" ], "env": [ "A=1" ], "runningWhenListening": true
                      }
                    },
                    "resources": {}, "placement": {},
                    "resourceReferences": [
                      { "resourceId": "st_pw", "resourceType": "SECRET" }, { "resourceId": "files", "resourceType": "VOLUME" }
                    ]
                  },
                  "replicated": { "replicas": 1 },
                  "endpoint": {}
                }
                """
            ),
            stack.Services[0]
        );
        Assert.Empty(stack.Networks);
        MessageAssert.EachMentions(
            stack.Warnings.Select(static w => w.ToString()),
            ["compose.yml:8: services.web.tty", "ignored", "containers"],
            ["compose.yml:7: services.web.volumes", "ignored", "process"]
        );
    }

    [Fact]
    public void IgnoredKeys_AreReportedOnceWithTheirLines()
    {
        const string Text = """
            services:
              web:
                image: nginx:${NOT_SET}1
                build: .
                container_name: web
                deploy: { resources: { reservations: { devices: [] } } }
            networks:
              default: { enable_ipv4: true }
            """;

        MessageAssert.EachMentions(
            Composed.Read(Text).Warnings.Select(static w => w.ToString()),
            ["compose.yml:3: services.web.image", "NOT_SET"],
            ["compose.yml:4: services.web.build", "ignored", "registry"],
            ["compose.yml:5: services.web.container_name", "ignored"],
            ["compose.yml:6: services.web.deploy.resources.reservations.devices", "ignored", "generic_resources"],
            ["compose.yml:8: networks.default.enable_ipv4", "ignored"]
        );
    }

    [Fact]
    public void External_Objects_KeepTheirNames()
    {
        const string Text = """
            services:
              web: { image: nginx, networks: [front], secrets: [pw], configs: [site], credential_spec: { config: account } }
            networks: { front: { external: { name: shared } }, unused: { external: true } }
            secrets: { pw: { external: true } }
            configs: { site: { external: true, name: site-2 }, account: { external: true } }
            """;

        Stack stack = Composed.Read(Text);

        Assert.Equal(
            ["Network shared", "Secret pw", "Config site-2", "Config account"],
            stack.External.Select(static e => $"{e.Kind} {e.Name}")
        );
        Assert.Empty(stack.Networks.Concat<IMessage>(stack.Secrets).Concat(stack.Configs));
    }

    [Fact]
    public void Format_Files_WritesTheLongFormsWithOrWithoutVariables()
    {
        const string Text = """
            services:
              web:
                image: nginx:${TAG}
                ports: ["8080:80"]
                env_file: web.env
                command: run "a b"
            """;
        ComposeOptions options = Composed.With(("compose.yml", Text), ("web.env", "A=1"));

        string expected = """
            services:
              web:
                image: nginx:1.27
                ports:
                  - mode: ingress
                    target: 80
                    published: 8080
                    protocol: tcp
                command:
                  - run
                  - a b
                environment:
                  A: "1"

            """;
        Assert.Equal(expected, ComposeFile.Format(["/app/compose.yml"], options));
        options.KeepVariables = true;
        Assert.Equal(expected.Replace("1.27", "${TAG}", StringComparison.Ordinal), ComposeFile.Format(["/app/compose.yml"], options));
    }

    [Fact]
    public void Format_DollarSigns_HaveTheSameMeaningInTheResult()
    {
        const string Text = """
            services:
              web:
                image: nginx
                command: [sh, -c, "echo $$HOME $${TAG} ${TAG}"]
                environment: { PRICE: 5$$ }
            """;

        string once = ComposeFile.Format(["/app/compose.yml"], Composed.With(("compose.yml", Text)));

        Assert.Contains("echo $$HOME $${TAG} 1.27", once, StringComparison.Ordinal);
        Assert.Contains("5$$", once, StringComparison.Ordinal);
        Assert.Equal(once, ComposeFile.Format(["/app/compose.yml"], Composed.With(("compose.yml", once))));
    }

    [Fact]
    public void VariableFiles_HaveLessPriorityThanVariables()
    {
        ComposeOptions options = Composed.With(("a.env", "TAG=file\nexport REPO='team/app'\n"));
        options.VariableFiles = ["/app/a.env"];

        Stack stack = ComposeFile.Parse("st", "services: { web: { image: '${REPO}:${TAG}' } }", options);

        Assert.Equal("team/app:1.27", stack.Services[0].Task.Container.Image);
    }

    // The results match Docker Compose.
    [Theory]
    [InlineData("'a $B \\n \"c\" '", "a $B \\n \"c\" ")]
    [InlineData("\"a\\nb\\r\\n\\tc\"", "a\nb\r\n\tc")]
    [InlineData("\"\\\\n \\\" \\$B \\d\"", "\\n \" $B \\d")]
    [InlineData("1.2 # comment", "1.2")]
    [InlineData("1.2# text ", "1.2# text")]
    [InlineData("'1.2 # text' # comment", "1.2 # text")]
    [InlineData("\"one\n two \n\"", "one\n two \n")]
    [InlineData("$FIRST-${TAG}-${MISSING:-x}", "1-1.27-x")]
    [InlineData("\"$FIRST\"", "1")]
    [InlineData("a$$b", "a$b")]
    [InlineData("", "")]
    public void VariableFiles_Value_IsReadAsInDockerCompose(string value, string expected)
    {
        ComposeOptions options = Composed.With(("a.env", $"FIRST=1\nTEXT = {value}\nexport LAST: 2\nTAG\n"));
        options.VariableFiles = ["/app/a.env"];

        Stack stack = ComposeFile.Parse(
            "st",
            "services: { web: { image: 'nginx:${LAST}${TAG}', environment: { TEXT: '${TEXT}' } } }",
            options
        );

        ContainerSpec web = stack.Services[0].Task.Container;
        Assert.Equal(("nginx:21.27", "TEXT=" + expected), (web.Image, web.Env[0]));
        Assert.Empty(stack.Warnings);
    }

    [Theory]
    [InlineData("A='one", "a.env:1: the value of A has no closing quote: add it, or write \\\\ for a backslash before it")]
    [InlineData("\nA=\"C:\\data\\\"", "a.env:2: the value of A has no closing quote: add it, or write \\\\ for a backslash before it")]
    [InlineData("A='one' two", "a.env:1: only a comment can follow the value of A: remove \"two\"")]
    public void VariableFiles_WrongText_IsRejectedWithItsLine(string text, string expected)
    {
        ComposeOptions options = Composed.With(("a.env", text));
        options.VariableFiles = ["/app/a.env"];

        Assert.Equal("/app/" + expected, Assert.Throws<SwarmException>(() => ComposeFile.Parse("st", "services: {}", options)).Message);
    }

    [Fact]
    public void Load_PortWithoutAProtocol_OverridesTheTcpPort()
    {
        Stack stack = Load([
            "services: { web: { image: nginx, ports: ['8080:80'] } }",
            "services: { web: { ports: [{ published: 8080, target: 81 }] } }",
        ]);

        Assert.Equal(81U, Assert.Single(stack.Services[0].Endpoint.Ports).TargetPort);
    }

    // As in Docker Compose, --env-file replaces the default file.
    [Fact]
    public void VariableFiles_None_UsesTheFileBesideTheComposeFile()
    {
        const string Text = "services: { web: { image: 'nginx:${WEB:-none}' } }\ninclude: [db/compose.yml]";
        ComposeOptions options = Composed.With(
            ("compose.yml", Text),
            (".env", "WEB=1\nDB=2"),
            ("db/compose.yml", "services: { db: { image: 'postgres:${DB:-none}${NEW:-}' } }"),
            ("db/.env", "DB=3\nNEW=-new"),
            ("other.env", "DB=4")
        );

        Assert.Equal("nginx:1 postgres:2-new", GetImages());
        options.VariableFiles = ["/app/other.env"];
        Assert.Equal("nginx:none postgres:4-new", GetImages());
        options.VariableFiles = [];
        Assert.Equal("nginx:none postgres:3-new", GetImages());

        string GetImages() =>
            string.Join(' ', ComposeFile.Load("st", ["/app/compose.yml"], options).Services.Select(static s => s.Task.Container.Image));
    }

    private static Stack Load(string[] texts) =>
        ComposeFile.Load(
            "st",
            texts.Select(static (_, i) => $"/app/{i}.yml"),
            Composed.With([.. texts.Select(static (t, i) => ($"{i}.yml", t))])
        );
}
