// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose.Tests;

/// <summary>Tests diffing a stack against its objects in a cluster.</summary>
public sealed class StackPlanTests
{
    private const string File = """
        services:
          web: { image: "nginx:1", networks: [front, shared], secrets: [pw], configs: [site] }
          api: { image: busybox, x-swarm-process: serve, secrets: [pw] }
        networks: { front: , shared: { external: true } }
        secrets: { pw: { environment: TAG } }
        configs: { site: { content: text } }
        """;

    private static readonly Stack _stack = Composed.Read(File);

    [Fact]
    public void Create_NewStack_CreatesObjectsBeforeTheirServices() =>
        Assert.Equal(
            [
                "Creating network st_front",
                "Creating secret st_pw",
                "Creating config st_site",
                "Creating service st_web",
                "Creating service st_api",
            ],
            Plan(_stack, new Cluster())
        );

    [Fact]
    public void Create_AfterDeployment_ChangesOnlyTheSecret() =>
        Assert.Equal(
            [
                "The network st_front has not changed",
                "Updating secret st_pw (id: st_pw-id)",
                "The config st_site has not changed",
                "The service st_web has not changed",
                "The service st_api has not changed",
            ],
            Plan(_stack, Cluster.Of(_stack))
        );

    [Fact]
    public void Create_ChangedFile_UpdatesOnlyTheChangedObjects()
    {
        Stack changed = Composed.Read(
            File.Replace("nginx:1", "nginx:2", StringComparison.Ordinal).Replace("text", "new", StringComparison.Ordinal)
        );

        Assert.Equal(
            ["Updating secret st_pw (id: st_pw-id)", "Updating config st_site (id: st_site-id)", "Updating service st_web (id: st_web-id)"],
            Plan(changed, Cluster.Of(_stack)).Where(static c => !c.StartsWith("The ", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData("driver: macvlan", "driver")]
    [InlineData("driver_opts: { encrypted: '' }", "driver_opts")]
    [InlineData("attachable: true", "attachable")]
    [InlineData("internal: true", "internal")]
    [InlineData("enable_ipv6: true", "enable_ipv6")]
    [InlineData("ipam: { config: [{ subnet: 10.5.0.0/24 }] }", "ipam")]
    [InlineData("internal: true, labels: { tier: db }", "internal")]
    public void Create_ChangedNetwork_IsRejectedInBothDirections(string keys, string expected)
    {
        Stack changed = Composed.Read(File.Replace("front: ,", $"front: {{ {keys} }},", StringComparison.Ordinal));

        foreach ((Stack desired, Stack deployed) in new[] { (changed, _stack), (_stack, changed) })
        {
            var error = Assert.Throws<SwarmException>(() => Plan(desired, Cluster.Of(deployed)));
            Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
            MessageAssert.Mentions(error.Message, "network st_front", $"for {expected}, and", "cannot be modified");
            Assert.Contains("'swarmctl stack rm st'", error.Message);
        }

        Assert.Contains("The network st_front has not changed", Plan(changed, Cluster.Of(changed)));
    }

    [Fact]
    public void Create_NetworkInAnotherForm_HasNotChanged()
    {
        Stack stack = Composed.Read(
            File.Replace(
                "front: ,",
                "front: { driver_opts: { encrypted: 'true' }, ipam: { config: [{ subnet: 10.5.0.0/24 }, { subnet: 'fd00::/64' }] } },",
                StringComparison.Ordinal
            )
        );
        var cluster = Cluster.Of(stack);

        // The Docker CLI does not set the address family, and managers add a label. Docker's managers also add a gateway.
        Network front = cluster.Networks.Single(static n => n.Id == "st_front-id");
        front.Spec = front.Spec.Clone();
        front.Spec.Ipv6Enabled = false;
        front.Spec.DriverConfig.Options["encrypted"] = "";
        front.Spec.Ipam.Driver = null;
        front.Spec.Ipam.Configs[1].Family = IPAMConfig.Types.AddressFamily.Unknown;
        front.Spec.Ipam.Configs[1].Subnet = "FD00:0::/64";
        front.Spec.Ipam.Configs[0].Gateway = "10.5.0.1";
        front.Spec.Annotations.Labels[TraceLabel.Name] = "trace";

        Assert.Contains("The network st_front has not changed", Plan(stack, cluster));
    }

    [Fact]
    public void Create_Prune_RemovesServicesFirstAndOtherObjectsLast()
    {
        Stack smaller = Composed.Read("services: { web: { image: 'nginx:1' } }");
        var cluster = Cluster.Of(_stack);
        SecretSpec next = _stack.Secrets[0].Clone();
        new DataVersion("st_pw", 2).ApplyTo(next.Annotations);
        cluster.Secrets.Add(new Secret { Id = "v2", Spec = next });

        string[] changes = Plan(smaller, cluster, prune: true);

        Assert.Equal("Removing service st_api", changes[0]);
        Assert.Equal(
            ["Removing secret st_pw", "Removing secret st_pw.v2", "Removing config st_site", "Removing network st_front"],
            changes[^4..]
        );
        Assert.DoesNotContain(Plan(smaller, cluster), static c => c.StartsWith("Removing", StringComparison.Ordinal));
        Assert.DoesNotContain(Plan(_stack, cluster, prune: true), static c => c.StartsWith("Removing", StringComparison.Ordinal));
    }

    // Users can attach containers to it.
    [Fact]
    public void Create_PruneOfANetworkThatNoServiceUses_KeepsIt()
    {
        Stack stack = Composed.Read("services: { web: { image: 'nginx:1' } }\nnetworks: { front: { attachable: true } }");

        Assert.DoesNotContain("Removing network st_front", Plan(stack, Cluster.Of(_stack), prune: true));
    }

    // The object already had the stack's label before the file declared it external.
    [Fact]
    public void Create_PruneOfAnExternalObject_KeepsIt()
    {
        Stack stack = Composed.Read(
            """
            services: { web: { image: 'nginx:1', networks: [front], secrets: [pw] } }
            networks: { front: { external: true, name: st_front } }
            secrets: { pw: { external: true, name: st_pw } }
            """
        );

        Assert.DoesNotContain(Plan(stack, Cluster.Of(_stack), prune: true), static c =>
            c is "Removing network st_front" or "Removing secret st_pw"
        );
    }

    [Theory]
    [InlineData("driver_opts: { type: nfs }", "driver_opts: { type: tmpfs }", false)]
    [InlineData("driver_opts: { type: nfs }", "", false)]
    [InlineData("", "driver: nfs", false)]
    [InlineData("", "driver: local, labels: { a: 1 }", true)]
    [InlineData("driver_opts: { a: 1, b: 2 }", "driver_opts: { b: 2, a: 1 }, driver: local", true)]
    [InlineData("external: true, name: st_data", "driver_opts: { type: nfs }", true)]
    [InlineData("driver_opts: { type: nfs }", "driver_opts: { type: tmpfs }, name: new", true)]
    public void Create_ChangedVolume_IsRejected(string before, string after, bool isAccepted)
    {
        Stack old = Read(before),
            changed = Read(after);

        Exception? error = Record.Exception(() => Plan(changed, Cluster.Of(old)));

        Assert.Equal(isAccepted, error is null);
        Assert.StartsWith(
            isAccepted ? "" : "the volume st_data already exists with a different driver or driver_opts, and volumes cannot be modified: ",
            error?.Message ?? ""
        );

        static Stack Read(string keys) =>
            Composed.Read($"services: {{ web: {{ image: nginx, volumes: ['data:/d'] }} }}\nvolumes: {{ data: {{ {keys} }} }}");
    }

    [Fact]
    public void Create_OtherOrderAndSpelling_HasNotChanged()
    {
        const string First = """
            services:
              web:
                image: nginx
                ports: ["53:53/udp", "53:53/tcp"]
                volumes: ["./conf/:/conf/", "/var/log:/b", "/var/log/:/a"]
                networks: { front: { aliases: [a, b] }, back: }
                cap_add: [CHOWN, KILL]
                deploy: { placement: { constraints: [node.role==manager, node.labels.a==1] } }
            networks: { front: , back: }
            """;
        const string Second = """
            services:
              web:
                image: nginx
                ports: ["53:53", "53:53/udp"]
                volumes: ["/var/log:/a", "./conf:/conf", { type: bind, source: /var//log, target: /b, bind: {} }]
                networks: { back: , front: { aliases: [b, a] } }
                cap_add: [KILL, CHOWN]
                deploy: { placement: { constraints: [node.labels.a==1, node.role==manager] } }
            networks: { front: , back: }
            """;

        Assert.Contains("The service st_web has not changed", Plan(Composed.Read(Second), Cluster.Of(Composed.Read(First))));
    }

    [Fact]
    public void Create_ObjectsOfAnotherStack_AreNotOwned()
    {
        var cluster = Cluster.Of(Composed.Read(File, stack: "st2"));

        Assert.Contains("Creating network st_front", Plan(_stack, cluster, prune: true));
        Assert.DoesNotContain(Plan(_stack, cluster, prune: true), static c => c.StartsWith("Removing", StringComparison.Ordinal));
    }

    [Fact]
    public void Complete_StoredSpec_KeepsItsDigestAndItsCounter()
    {
        var cluster = Cluster.Of(_stack);
        ServiceSpec stored = cluster.Deployed.Services.Single(static s => s.Spec.Annotations.Name == "st_web").Spec.Clone();
        stored.Task.ForceUpdate = 7;
        stored.Task.Container.Image = "nginx:1@sha256:abc";
        stored.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "e30=" };
        stored.Task.Placement.Platforms.Add(new Platform { Os = "linux" });
        stored.Annotations.Labels[TraceLabel.Name] = "trace";

        Assert.Equal(stored, StackPlan.Complete(_stack.Services[0], stored, cluster.Deployed));
        ServiceSpec resolved = _stack.Services[0].Clone();
        resolved.Task.Container.Image = "nginx:1@sha256:def";
        Assert.Equal("nginx:1@sha256:def", StackPlan.Complete(resolved, stored, cluster.Deployed).Task.Container.Image);
        resolved.Task.Container.Image = stored.Task.Container.Image;
        Assert.Equal(stored, StackPlan.Complete(resolved, stored, cluster.Deployed));
    }

    [Theory]
    [InlineData("nginx:1", "nginx:1@sha256:abc", true)]
    [InlineData("nginx", "nginx:latest@sha256:abc", true)]
    [InlineData("docker.io/library/nginx", "nginx:latest", true)]
    [InlineData("nginx:2", "nginx:1", false)]
    [InlineData("nginx:2", "nginx:1@sha256:abc", false)]
    [InlineData("nginx", "other/nginx:latest", false)]
    public void Create_SameFileButAnotherImageRuns_UpdatesTheService(string file, string running, bool isSame)
    {
        Stack stack = Composed.Read($"services: {{ web: {{ image: '{file}' }} }}");
        var cluster = Cluster.Of(stack);
        cluster.Services[0].Spec.Task.Container.Image = running;

        Assert.Equal(isSame ? "The service st_web has not changed" : "Updating service st_web (id: st_web-id)", Plan(stack, cluster)[^1]);
    }

    // Docker's managers store a zero duration, whereas the Docker CLI leaves it unset.
    [Fact]
    public void Create_TimesThatAreNotSet_AreNoChange()
    {
        Stack stack = Composed.Read(
            """
            services:
              web:
                image: nginx
                healthcheck: { test: /check, interval: 1s }
                deploy: { update_config: { order: start-first }, rollback_config: {} }
            """
        );
        var cluster = Cluster.Of(stack);
        ServiceSpec stored = cluster.Services[0].Spec;
        HealthConfig check = stored.Task.Container.Healthcheck;
        Assert.NotNull(check.Timeout);
        stored.Update.Delay = null;
        stored.Rollback.Delay = null;
        check.Timeout = null;
        check.StartPeriod = null;
        check.StartInterval = null;

        Assert.Contains("The service st_web has not changed", Plan(stack, cluster));
        check.Timeout = new() { Seconds = 1 };
        Assert.Contains("Updating service st_web (id: st_web-id)", Plan(stack, cluster));
    }

    [Fact]
    public void Complete_CredentialSpecInAConfig_HasItsId()
    {
        Stack stack = Composed.Read(
            """
            services: { web: { image: nginx, credential_spec: { config: account } } }
            configs: { account: { content: text } }
            """
        );

        ContainerSpec web = StackPlan.Complete(stack.Services[0], null, Cluster.Of(stack).Deployed).Task.Container;

        Assert.Equal(("st_account-id", "st_account-id"), (web.Privileges.CredentialSpec.Config, web.Configs[0].ConfigId));
    }

    [Fact]
    public void Complete_SeveralVersions_UsesTheLatest()
    {
        var cluster = Cluster.Of(_stack);
        foreach (int number in new[] { 10, 9, 2 })
        {
            SecretSpec next = _stack.Secrets[0].Clone();
            new DataVersion("st_pw", number).ApplyTo(next.Annotations);
            cluster.Secrets.Add(new Secret { Id = $"v{number}", Spec = next });
        }

        TaskSpec web = StackPlan.Complete(_stack.Services[0], null, cluster.Deployed).Task;
        TaskSpec api = StackPlan.Complete(_stack.Services[1], null, cluster.Deployed).Task;

        Assert.Equal(("v10", "st_pw.v10"), (web.Container.Secrets[0].SecretId, web.Container.Secrets[0].SecretName));
        Assert.Equal("v10", api.ResourceReferences[0].ResourceId);
    }

    [Theory]
    [InlineData(
        "services: { a: { image: x, ports: ['80:80'] } }",
        "service st_a needs port 80, but it is already in use by service st_web"
    )]
    [InlineData(
        "services: { a: { image: x, ports: ['82:80'] } }",
        "service st_a needs port 82, but it is already in use by service st_other"
    )]
    [InlineData("services: { a: { image: x, ports: ['9:9'] }, b: { image: x, ports: ['9:9'] } }", "service st_b needs port 9,")]
    [InlineData(
        "services: { web: { image: x, ports: ['81:80'] }, api: { image: x, ports: ['80:80'] } }",
        "the services st_web and st_api are swapping ports"
    )]
    [InlineData("services: { other: { image: x } }", "service st_other exists, but does not belong to stack st")]
    [InlineData("services: { web: { image: x, deploy: { mode: global } } }", "the mode of service st_web cannot change")]
    [InlineData(
        "services: { a: { image: x } }\nnetworks: { default: { name: shared } }",
        "network shared exists, but does not belong to stack st"
    )]
    [InlineData(
        "services: { a: { image: x } }\nnetworks: { default: { ipam: { config: [{ subnet: 10.5.0.0/16 }] } } }",
        "the subnet 10.5.0.0/16 of network st_default overlaps with network st_back"
    )]
    public void Create_ConflictWithTheCluster_IsRejectedBeforeAnyChange(string file, string start) =>
        Assert.StartsWith(
            start,
            Assert.Throws<SwarmException>(() => Plan(Composed.Read(file), CreateClusterWithPorts())).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void Create_PortOfAServiceThatIsPruned_IsFree() =>
        Assert.Contains(
            "Creating service st_a",
            Plan(Composed.Read("services: { a: { image: x, ports: ['80:80'] } }"), CreateClusterWithPorts(), prune: true)
        );

    [Fact]
    public void Order_PortMovesToAnotherService_UpdatesItsFormerServiceFirst()
    {
        Stack stack = Composed.Read("services: { a: { image: x, ports: ['80:80'] }, web: { image: x } }");

        Assert.Equal(
            ["st_web", "st_a"],
            StackConflicts.Order(stack.Services, CreateClusterWithPorts().Deployed).Select(static s => s.Annotations.Name)
        );
    }

    [Fact]
    public void Complete_DifferentRegistry_DropsTheCredentials()
    {
        ServiceSpec stored = _stack.Services[0].Clone();
        stored.Task.Container.Image = "registry.example/web";
        stored.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "secret" };

        Assert.Null(StackPlan.Complete(_stack.Services[0], stored, Cluster.Of(_stack).Deployed).Task.Container.PullOptions);
    }

    [Fact]
    public void Read_NumberWithoutQuotes_HasDockersTextAndAWarning()
    {
        Stack stack = Composed.Read(
            """
            services:
              web:
                image: x
                environment:
                  A: 1.50
                  B: "1.50"
                  C: ${NONE:-1.50}
            """
        );

        Assert.Equal(["A=1.5", "B=1.50", "C=1.50"], stack.Services[0].Task.Container.Env);
        MessageAssert.Mentions(Assert.Single(stack.Warnings).Message, "1.50", "1.5", "add quotes");
    }

    private static Cluster CreateClusterWithPorts()
    {
        var cluster = Cluster.Of(
            Composed.Read(
                """
                services:
                  web: { image: x, ports: ['80:80'], networks: [back] }
                  api: { image: x, ports: ['81:80'], networks: [back] }
                  other: { image: x, ports: ['82:80'], networks: [back] }
                networks: { back: { ipam: { config: [{ subnet: 10.5.1.0/24 }] } } }
                """
            )
        );
        cluster.Services.Find(static s => s.Id == "st_other-id")!.Spec.Annotations.Labels.Clear();
        return cluster;
    }

    private static string[] Plan(Stack stack, Cluster cluster, bool prune = false) =>
        [.. StackPlan.Create(stack, cluster.Deployed, prune).Select(static c => c.ToString())];

    /// <summary>The objects in a cluster. Each object's ID is its name plus "-id".</summary>
    private sealed class Cluster
    {
        public List<Service> Services { get; } = [];

        public List<Network> Networks { get; } = [CreateNetwork(new NetworkSpec { Annotations = new Annotations { Name = "shared" } })];

        public List<Secret> Secrets { get; } = [];

        public List<Config> Configs { get; } = [];

        public DeployedStack Deployed => new("st", Services, Networks, Secrets, Configs);

        public static Cluster Of(Stack stack)
        {
            var cluster = new Cluster();
            cluster.Networks.AddRange(stack.Networks.Select(CreateNetwork));
            cluster.Secrets.AddRange(
                stack.Secrets.Select(static s => new Secret { Id = s.Annotations.Name + "-id", Spec = WithoutData(s) })
            );
            cluster.Configs.AddRange(stack.Configs.Select(static c => new Config { Id = c.Annotations.Name + "-id", Spec = c }));
            cluster.Services.AddRange(
                stack.Services.Select(s => new Service
                {
                    Id = s.Annotations.Name + "-id",
                    Spec = StackPlan.Complete(s, null, cluster.Deployed),
                })
            );
            return cluster;
        }

        private static Network CreateNetwork(NetworkSpec spec) => new() { Id = spec.Annotations.Name + "-id", Spec = spec };

        private static SecretSpec WithoutData(SecretSpec spec)
        {
            SecretSpec stored = spec.Clone();
            stored.Data = ByteString.Empty;
            return stored;
        }
    }
}
