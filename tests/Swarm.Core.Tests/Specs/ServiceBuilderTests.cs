// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class ServiceBuilderTests
{
    [Theory]
    [InlineData(double.NaN)]
    [InlineData(double.PositiveInfinity)]
    [InlineData(1e10)]
    [InlineData(1e-10)]
    [InlineData(-1e-10)]
    public void Cpus_ThatWouldMeanNoLimit_AreRejected(double cpus)
    {
        ServiceBuilder builder = ServiceBuilder.ReplicatedBatchJob("job");

        Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => builder.Limit(cpus)).Code);
        Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => builder.Reserve(cpus)).Code);
    }

    [Fact]
    public void Scaling_NullThrowsAtOnce_AndInvalidValuesThrowInBuild()
    {
        ServiceBuilder range = Web().Replicas(3, 2),
            target = Web().Replicas(1, 2).ScaleOn("disk=5");

        Assert.Throws<ArgumentNullException>("targets", static () => Web().ScaleOn(null!));
        Assert.Throws<SwarmException>(() => range.Build());
        Assert.Throws<SwarmException>(() => target.Build());

        static ServiceBuilder Web() => ServiceBuilder.Replicated("web", 1).Image("nginx");
    }

    [Fact]
    public void Replicated_WithImageAndPort_SetsNothingElse()
    {
        ServiceSpec spec = ServiceBuilder.Replicated("web", 3).Image("nginx:alpine").PublishOnHost(30000, 80);

        Assert.Equal(
            new ServiceSpec
            {
                Annotations = new Annotations { Name = "web" },
                Task = new TaskSpec { Container = new ContainerSpec { Image = "nginx:alpine" } },
                Replicated = new ReplicatedService { Replicas = 3 },
                Endpoint = new EndpointSpec
                {
                    Ports =
                    {
                        new PortConfig
                        {
                            PublishedPort = 30000,
                            TargetPort = 80,
                            PublishMode = PortConfig.Types.PublishMode.Host,
                        },
                    },
                },
            },
            spec
        );
    }

    [Fact]
    public void Modes_AreSet()
    {
        Assert.NotNull(ServiceBuilder.Global("agent").Image("nginx").Build().Global);
        Assert.NotNull(ServiceBuilder.GlobalBatchJob("scan").Image("nginx").Build().GlobalJob);
        Assert.Equal(
            new ReplicatedJob { TotalCompletions = 5, MaxConcurrent = 2 },
            ServiceBuilder.ReplicatedBatchJob("import", completions: 5, maxConcurrent: 2).Image("nginx").Build().ReplicatedJob
        );
    }

    [Fact]
    public void Labels_OfJobsAndRestarts_AreSet()
    {
        ServiceSpec job = ServiceBuilder
            .GlobalBatchJob("scan")
            .Image("nginx")
            .Schedule("30 3 * * *", "Europe/Vienna", CronOverlap.Wait, TimeSpan.FromHours(1))
            .KeepRuns(7)
            .StartAfter("database", "cache");
        CronSchedule schedule = BatchJobSchedule.Find(job)!;
        Assert.Equal(
            ("30 3 * * *", CronOverlap.Wait, 7),
            (schedule.Expression, schedule.Overlap, BatchJobRuns.GetHistory(job.Annotations))
        );
        Assert.Equal(["database", "cache"], job.Annotations.GetStartDependencies());

        ServiceSpec web = ServiceBuilder.Replicated("web").Image("nginx").RestartWithBackoff(TimeSpan.FromMinutes(5));
        Assert.Equal(TimeSpan.FromMinutes(5), RestartBackoff.MaxDelayLabel.Get(web.Annotations));

        Assert.Throws<InvalidOperationException>(static () => ServiceBuilder.Replicated("web").Schedule("@daily"));
        Assert.Throws<SwarmException>(static () => ServiceBuilder.GlobalBatchJob("scan").Schedule("daily"));
    }

    [Fact]
    public void Container_Options_ReplaceThoseWithTheSameName()
    {
        ContainerSpec container = ServiceBuilder
            .Replicated("web")
            .Image("nginx")
            .Container(c =>
                c.Command("/bin/sh", "-c")
                    .Arguments("true")
                    .User("1000:1000")
                    .StopGracePeriod(TimeSpan.FromSeconds(30))
                    .Env("A", "1")
                    .Env("AB", "2")
                    .Env("A", "3")
                    .Volume("old", "/data")
                    .Bind("/srv", "/data", readOnly: true)
                    .Mount("type=tmpfs,target=/tmp")
                    .Secret("password")
                    .Secret("password", "pw")
                    .Config("settings")
            )
            .Build()
            .Task.Container;

        Assert.Equal(["/bin/sh", "-c"], container.Command);
        Assert.Equal(["true"], container.Args);
        Assert.Equal(["AB=2", "A=3"], container.Env);
        Assert.Equal([("/srv", "/data", true), ("", "/tmp", false)], container.Mounts.Select(static m => (m.Source, m.Target, m.Readonly)));
        Assert.Equal(("password", "pw"), container.Secrets.Select(static s => (s.SecretName, s.File.Name)).Single());
        Assert.Equal(("settings", "settings"), container.Configs.Select(static c => (c.ConfigName, c.File.Name)).Single());
        Assert.Equal(30, container.StopGracePeriod.Seconds);
    }

    [Fact]
    public void Process_AndWork_HaveTheirPayload()
    {
        TaskSpec process = ServiceBuilder
            .Replicated("a")
            .Process("/bin/app", "--fast")
            .Process(p =>
                p.Env("A", "1")
                    .Directory("/tmp")
                    .User("nobody")
                    .StopGracePeriod(TimeSpan.FromSeconds(3))
                    .Secret("s")
                    .Secret("s")
                    .Config("c")
            )
            .Build()
            .Task;
        TaskSpec work = ServiceBuilder
            .Replicated("b")
            .Work("mailer", "x")
            .Work(w => w.Setting("Queue", "in").StopGracePeriod(TimeSpan.Zero).ClusterVolume("data"))
            .Build()
            .Task;

        Assert.Equal(RuntimeNames.Process, process.Generic.Kind);
        Assert.Equal(
            new ProcessSpec
            {
                Command = "/bin/app",
                Args = { "--fast" },
                Env = { "A=1" },
                Dir = "/tmp",
                User = "nobody",
                StopGracePeriod = new Duration { Seconds = 3 },
            },
            process.Generic.Payload.Unpack<ProcessSpec>()
        );
        Assert.Equal(
            [("s", ResourceType.Secret), ("c", ResourceType.Config)],
            process.ResourceReferences.Select(static r => (r.ResourceId, r.ResourceType))
        );
        Assert.Equal(RuntimeNames.InProcess, work.Generic.Kind);
        Assert.Equal(
            new ResourceReference { ResourceId = "data", ResourceType = ResourceType.Volume },
            Assert.Single(work.ResourceReferences)
        );
        Assert.Equal(
            new InProcessSpec
            {
                Name = "mailer",
                Args = { "x" },
                Settings = { ["Queue"] = "in" },
                StopGracePeriod = new Duration(),
            },
            work.Generic.Payload.Unpack<InProcessSpec>()
        );
    }

    [Fact]
    public void Runtime_OfAnOwnExecutor_HasItsPayload()
    {
        var payload = new StringValue { Value = "/srv/site" };

        ServiceSpec spec = ServiceBuilder.Replicated("site").Image("nginx").Runtime("folder", payload);

        Assert.Equal(
            new TaskSpec
            {
                Generic = new GenericRuntimeSpec { Kind = "folder", Payload = Any.Pack(payload) },
            },
            spec.Task
        );
        SwarmException error = Assert.Throws<SwarmException>(() => ServiceBuilder.Replicated("site").Runtime("a", payload).Build());
        Assert.Equal(SpecRules.GenericKind.Id, error.Reason);
    }

    [Fact]
    public void Placement_AndPolicies_AreSet()
    {
        ServiceSpec spec = ServiceBuilder
            .Replicated("web")
            .Image("nginx")
            .Label("tier", "front")
            .Constraint("node.role==worker")
            .SpreadOver("node.labels.zone")
            .MaxReplicasPerNode(2)
            .Reserve(cpus: 0.5, memory: "512m")
            .Limit(memory: "1g")
            .Limit(cpus: 2)
            .Network("backend")
            .RestartOnFailure(TimeSpan.FromSeconds(1), maxAttempts: 3)
            .Update(parallelism: 2, startFirst: true, rollBackOnFailure: true)
            .Publish("target=53,published=30053,mode=host,protocol=udp");

        Assert.Equal("front", spec.Annotations.Labels["tier"]);
        Assert.Equal(["node.role==worker"], spec.Task.Placement.Constraints);
        Assert.Equal("node.labels.zone", Assert.Single(spec.Task.Placement.Preferences).Spread.SpreadDescriptor);
        Assert.Equal(2UL, spec.Task.Placement.MaxReplicas);
        Assert.Equal(new Resources { NanoCpus = 500_000_000, MemoryBytes = 512 << 20 }, spec.Task.Resources.Reservations);
        Assert.Equal(new Resources { NanoCpus = 2_000_000_000, MemoryBytes = 1 << 30 }, spec.Task.Resources.Limits);
        Assert.Equal("backend", Assert.Single(spec.Task.Networks).Target);
        Assert.Equal(
            new RestartPolicy
            {
                Condition = RestartPolicy.Types.RestartCondition.OnFailure,
                Delay = new Duration { Seconds = 1 },
                MaxAttempts = 3,
            },
            spec.Task.Restart
        );
        Assert.Equal(
            new UpdateConfig
            {
                Parallelism = 2,
                Order = UpdateConfig.Types.UpdateOrder.StartFirst,
                FailureAction = UpdateConfig.Types.FailureAction.Rollback,
            },
            spec.Update
        );
        Assert.Equal(PortConfig.Types.Protocol.Udp, Assert.Single(spec.Endpoint.Ports).Protocol);
        Assert.Equal(RestartPolicy.Types.RestartCondition.None, ServiceBuilder.From(spec).NeverRestart().Build().Task.Restart.Condition);
        Assert.Equal(RestartPolicy.Types.RestartCondition.Any, ServiceBuilder.From(spec).RestartAlways().Build().Task.Restart.Condition);
    }

    [Fact]
    public void Container_WithSystemSettings_HasThem()
    {
        ServiceSpec service = ServiceBuilder
            .Replicated("db")
            .ReserveResource("gpu", 2)
            .ReserveResource("gpu")
            .ReserveResource("ssd", 3)
            .Container(static c =>
                c.Image("postgres")
                    .WithTemplates(static t => t.Hostname("db-{{.Task.Slot}}"))
                    .Host("cache", "10.0.0.5")
                    .Dns("1.1.1.1")
                    .Groups("disk")
                    .Tty()
                    .Init()
                    .ReadOnly()
                    .DropCapability("ALL")
                    .AddCapability("CAP_CHOWN")
                    .Ulimit("nofile", 1024)
                    .Sysctl("a.b", "1")
                    .Security("no-new-privileges")
                    .HealthCheck("pg_isready", TimeSpan.FromSeconds(5), retries: 2)
                    .Registry(new RegistryCredentials { Username = "ada", Password = "x" })
            );

        ContainerSpec spec = service.Task.Container;
        Assert.Equal(
            ["gpu=1", "ssd=3"],
            service.Task.Resources.Reservations.Generic.Select(static r => $"{r.DiscreteResourceSpec.Kind}={r.DiscreteResourceSpec.Value}")
        );
        Assert.Equal(["10.0.0.5 cache", "1.1.1.1", "disk"], [.. spec.Hosts, .. spec.DnsConfig.Nameservers, .. spec.Groups]);
        Assert.True(spec is { Tty: true, Init: true, ReadOnly: true, Privileges.NoNewPrivileges: true });
        Assert.Equal(["CAP_CHOWN", "ALL"], [.. spec.CapabilityAdd, .. spec.CapabilityDrop]);
        Assert.Equal(
            new ContainerSpec.Types.Ulimit
            {
                Name = "nofile",
                Soft = 1024,
                Hard = 1024,
            },
            Assert.Single(spec.Ulimits)
        );
        Assert.Equal(["CMD-SHELL", "pg_isready"], spec.Healthcheck.Test);
        Assert.Equal("ada", RegistryCredentials.Decode(spec.PullOptions.RegistryAuth).Username);
    }

    [Theory]
    [InlineData("{{secret \"flag\"}}")]
    [InlineData("{{{.Task.ID}}}")]
    [InlineData("{{{{{")]
    [InlineData(" {{- `\n\\\" -}} {{/*")]
    [InlineData("{{\"{{\"}}")]
    public void Strings_AreLiteral(string text)
    {
        ServiceSpec web = ServiceBuilder.Replicated("a").Image("nginx").Container(c => c.Env("A", text).Hostname(text).Bind(text, text));
        ServiceSpec tool = ServiceBuilder.Replicated("a").Process(p => p.Command("ls").Env("A", text).Directory("/" + text));
        ContainerSpec container = web.Task.Container;
        ProcessSpec process = ProcessSpec.Parser.ParseFrom(tool.Task.Generic.Payload.Value);
        Mount mount = container.Mounts[0];

        string[] stored = [container.Env[0][2..], container.Hostname, mount.Source, mount.Target, process.Env[0][2..], process.Dir[1..]];
        Assert.All(stored, value => Assert.Equal(text, new TaskTemplate(null, null).Expand(value)));
    }

    [Fact]
    public void WithTemplates_AppliesOnlyInside()
    {
        var spec = new ContainerSpec();
        var builder = new ContainerBuilder(spec);
        builder.WithTemplates(static t => t.Env("A", "{{.Task.ID}}")).Env("B", "{{.Task.ID}}");

        Assert.Equal(["A={{.Task.ID}}", "B={{\"{{\"}}.Task.ID}}"], spec.Env);
        Assert.Throws<ArgumentException>(() => builder.Env("C={{.Task.ID}}", ""));
    }

    [Fact]
    public void DerivedConstraints_AreStable_AndFollowTheSettings()
    {
        ServiceSpec spec = ServiceBuilder.Replicated("a").Image("nginx").Container(static c => c.Privileged().Runtime("runsc"));
        spec.Task.Placement.Constraints.Add("node.role==worker");
        Assert.Equal(spec, ServiceBuilder.From(spec).Build());

        spec = ServiceBuilder.From(spec).Container(static c => c.Runtime(null));
        Assert.Equal(["engine.labels.swarm.ext.v1.can.privileged==true", "node.role==worker"], spec.Task.Placement.Constraints);
    }

    [Fact]
    public void ChangeHealthCheck_OfAnExistingCheck_KeepsItsOtherValues()
    {
        ServiceBuilder service = ServiceBuilder.Replicated("db").Image("postgres").Container(static c => c.HealthCheck("a", retries: 2));

        Assert.Equal(new HealthConfig { Test = { "CMD-SHELL", "b" }, Retries = 2 }, Check(static c => c.ConfigureHealthCheck("b")));
        Assert.Equal(new HealthConfig { Test = { "NONE" } }, Check(static c => c.NoHealthCheck()));
        Assert.Equal(new HealthConfig { Retries = 3 }, Check(static c => c.ConfigureHealthCheck(retries: 3)));

        HealthConfig Check(Action<ContainerBuilder> change) => service.Container(change).Build().Task.Container.Healthcheck;
    }

    [Fact]
    public void Publish_WithOptions_SetsTheLabelOfThePort()
    {
        ServiceSpec spec = ServiceBuilder
            .Replicated("web")
            .Image("nginx")
            .Publish(30000, 80, new PublishOptions { IsLocal = true, HostAddress = IPAddress.Parse("10.0.0.5") })
            .Publish("30053:53/udp,local=true")
            .Publish("30443:443")
            .Publish("admin:8080/tcp:30080");

        Assert.Equal(
            [(30000u, 80u), (30053u, 53u), (30443u, 443u), (30080u, 8080u)],
            spec.Endpoint.Ports.Select(static p => (p.PublishedPort, p.TargetPort))
        );
        Assert.Equal("admin", spec.Endpoint.Ports[3].Name);
        Assert.Equal(
            [("swarm.ext.v1.publish.53-udp", "local"), ("swarm.ext.v1.publish.80-tcp", "local,address=10.0.0.5")],
            spec.Annotations.Labels.Select(static l => (l.Key, l.Value)).Order()
        );
        Assert.Equal(
            new PublishOptions { IsLocal = true, HostAddress = IPAddress.Parse("10.0.0.5") },
            PublishOptions.Get(spec.Annotations, spec.Endpoint.Ports[0])
        );
    }

    [Fact]
    public void Network_WithAliases_HasThem()
    {
        ServiceSpec spec = ServiceBuilder.Replicated("db").Image("postgres").Network("back", "database", "store").Network("front");

        Assert.Equal(
            [
                new NetworkAttachmentConfig { Target = "back", Aliases = { "database", "store" } },
                new NetworkAttachmentConfig { Target = "front" },
            ],
            spec.Task.Networks
        );
    }

    [Fact]
    public void From_ExistingSpec_KeepsUnknownFieldsAndDoesNotChangeIt()
    {
        ServiceSpec stored = ServiceBuilder.Replicated("web").Process("/bin/app").Label("a", "1");
        stored.MergeFrom(UnknownField(7));
        stored.Task.Generic.Payload.Value = ByteString.CopyFrom([.. stored.Task.Generic.Payload.Value, .. UnknownField(8)]);
        ServiceSpec before = stored.Clone();

        ServiceSpec edited = ServiceBuilder.From(stored).Replicas(4).Process(static p => p.Env("A", "1"));

        Assert.Equal(before, stored);
        Assert.Equal(4UL, edited.Replicated.Replicas);
        Assert.Equal("1", edited.Annotations.Labels["a"]);
        Assert.Contains(Convert.ToHexString(UnknownField(7)), Convert.ToHexString(edited.ToByteArray()), StringComparison.Ordinal);
        var process = edited.Task.Generic.Payload.Unpack<ProcessSpec>();
        Assert.Equal(("/bin/app", "A=1"), (process.Command, Assert.Single(process.Env)));
        Assert.Contains(Convert.ToHexString(UnknownField(8)), Convert.ToHexString(process.ToByteArray()), StringComparison.Ordinal);
    }

    [Fact]
    public void Build_Result_DoesNotFollowLaterChanges()
    {
        ServiceBuilder builder = ServiceBuilder.Replicated("web").Image("nginx:1");
        ServiceSpec first = builder.Build();

        builder.Image("nginx:2").Configure(static spec => spec.Task.ForceUpdate++);

        Assert.Equal(("nginx:1", 0UL), (first.Task.Container.Image, first.Task.ForceUpdate));
        Assert.Equal(("nginx:2", 1UL), (builder.Build().Task.Container.Image, builder.Build().Task.ForceUpdate));
    }

    [Fact]
    public void Build_InvalidSetting_HasTheReasonAndItsArguments()
    {
        SwarmException error = Assert.Throws<SwarmException>(static () => ServiceBuilder.Replicated("web").Image("Nginx").Build());

        Assert.Equal(SpecRules.ImageForm.Id, error.Reason);
        Assert.Equal(["Nginx"], error.Arguments);
        Assert.Equal("ContainerSpec: \"Nginx\" is not a valid repository/tag", error.Message);
    }

    [Fact]
    public void WrongMode_ErrorNamesTheFactoryMethod()
    {
        Exception replicas = Assert.Throws<InvalidOperationException>(static () => ServiceBuilder.Global("web").Replicas(2));
        Exception schedule = Assert.Throws<InvalidOperationException>(static () => ServiceBuilder.Replicated("web").Schedule("@daily"));

        Assert.Contains("ServiceBuilder.Replicated", replicas.Message, StringComparison.Ordinal);
        Assert.Contains("ServiceBuilder.GlobalBatchJob", schedule.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Numbers_OutOfRange_AreRejectedAtOnce()
    {
        Assert.Throws<ArgumentOutOfRangeException>(static () => ServiceBuilder.Replicated("web", -1));
        Assert.Throws<ArgumentOutOfRangeException>(static () => ServiceBuilder.Replicated("web").PublishOnHost(70_000, 80));
        Assert.Throws<ArgumentOutOfRangeException>(static () => ServiceBuilder.Replicated("web").Publish(80, 0));
        Assert.Throws<InvalidOperationException>(static () => ServiceBuilder.Global("web").Replicas(2));
    }

    // Field 1000 of a message, with a small number.
    private static byte[] UnknownField(byte number) => [0xC0, 0x3E, number];
}
