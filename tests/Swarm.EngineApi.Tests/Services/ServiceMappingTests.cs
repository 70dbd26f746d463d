// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Services;
using Swarm.EngineApi.Services.Specs;
using PullOptions = Swarm.Api.ContainerSpec.Types.PullOptions;

namespace Swarm.EngineApi.Tests.Services;

public sealed class ServiceMappingTests
{
    [Theory]
    [InlineData("{}", "mismatched Runtime and *Spec fields")]
    [InlineData("""{"TaskTemplate":null,"Mode":null}""", "mismatched Runtime and *Spec fields")]
    [InlineData("""{"TaskTemplate":{"Runtime":"plugin"}}""", "mismatched Runtime and *Spec fields")]
    [InlineData("""{"TaskTemplate":{"Runtime":"attachment"}}""", "unsupported runtime")]
    [InlineData("""{"TaskTemplate":{"Runtime":"process","ContainerSpec":{}}}""", "unsupported runtime")]
    [InlineData("""{"TaskTemplate":T,"Mode":{"Global":{},"Replicated":{}}}""", "must specify only one service mode")]
    [InlineData("""{"TaskTemplate":T,"EndpointSpec":{"Mode":"VIP"}}""", "invalid resolution mode: \"VIP\"")]
    [InlineData("""{"TaskTemplate":T,"EndpointSpec":{"Ports":[{"Protocol":"icmp"}]}}""", "invalid Protocol: \"icmp\"")]
    [InlineData("""{"TaskTemplate":T,"EndpointSpec":{"Ports":[{"Protocol":"17"}]}}""", "invalid Protocol: \"17\"")]
    [InlineData("""{"TaskTemplate":T,"UpdateConfig":{"FailureAction":"x"}}""", "unrecognized update failure action x")]
    [InlineData("""{"TaskTemplate":T,"RollbackConfig":{"Order":"x"}}""", "unrecognized update order x")]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"Image":"nginx"},"RestartPolicy":{"Condition":"x"}}}""",
        "invalid RestartCondition: \"x\""
    )]
    [InlineData("""{"TaskTemplate":{"ContainerSpec":{"Mounts":[{"Type":"image"}]}}}""", "invalid MountType: \"image\"")]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"Mounts":[{"BindOptions":{"Propagation":"x"}}]}}}""",
        "invalid MountPropagation: \"x\""
    )]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"Configs":[{"ConfigID":"x"}]}}}""",
        "invalid Config: either File or Runtime should be set"
    )]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"Configs":[{"File":{},"Runtime":{}}]}}}""",
        "invalid Config: cannot specify both File and Runtime"
    )]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"Privileges":{"CredentialSpec":{}}}}}""",
        "invalid CredentialSpec: must either provide \"file\", \"registry\", or \"config\" for credential spec"
    )]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"Privileges":{"CredentialSpec":{"File":"a","Config":"b"}}}}}""",
        "invalid CredentialSpec: cannot specify both \"config\" and \"file\" credential specs"
    )]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"Privileges":{"CredentialSpec":{"File":"a","Config":"b","Registry":"c"}}}}}""",
        "invalid CredentialSpec: cannot specify both \"config\", \"file\", and \"registry\" credential specs"
    )]
    public void ToSpec_InvalidSpec_IsRejectedWithDockersText(string json, string text)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => Convert(json));

        Assert.Equal((400, text), (error.Status, error.Message));
    }

    [Fact]
    public void ToSpec_NullItems_HaveNoEffect()
    {
        ServiceSpec spec = Convert(
            """{"Name":"web","TaskTemplate":{"ContainerSpec":{"Mounts":[null],"Secrets":[null],"Labels":null},"Networks":[null]}}"""
        );

        Assert.Equal((0, 0, 0), (spec.Task.Container.Mounts.Count, spec.Task.Container.Secrets.Count, spec.Task.Networks.Count));
    }

    [Fact]
    public void ToSpec_WithoutName_HasARandomValidName()
    {
        string[] names = [.. Enumerable.Range(0, 20).Select(static _ => Convert("""{"TaskTemplate":T,"Labels":{}}""").Annotations.Name)];

        Assert.All(names, static name => Assert.True(ObjectNaming.IsServiceName(name), name));
        Assert.NotEqual(1, names.Distinct().Count());
    }

    [Fact]
    public void ToSpec_JobWithoutNumbers_RunsOnce()
    {
        ServiceSpec spec = Convert("""{"TaskTemplate":T,"Mode":{"ReplicatedJob":{}}}""");

        Assert.Equal(new ReplicatedJob { MaxConcurrent = 1, TotalCompletions = 1 }, spec.ReplicatedJob);
    }

    [Fact]
    public void ToSpec_ChangedContainer_KeepsWhatTheClientCannotSee()
    {
        ServiceSpec stored = CreateStored();
        DockerServiceSpec sent = ServiceSpecMapping.ToDocker(stored);
        sent.TaskTemplate.ContainerSpec!.Env = ["A=1"];
        sent.TaskTemplate.Resources!.Limits!.NanoCpus = 2_000_000_000;
        sent.UpdateConfig!.Parallelism = 3;

        ServiceSpec spec = ServiceSpecMapping.ToSpec(sent, ApiVersions.Newest, stored);

        ServiceSpec expected = stored.Clone();
        expected.Task.Container.Env.Add("A=1");
        expected.Task.Resources.Limits.NanoCpus = 2_000_000_000;
        expected.Update.Parallelism = 3;
        Assert.Equal(expected, spec);
    }

    [Fact]
    public void ToSpec_Result_SharesNothingWithTheStoredSpec()
    {
        ServiceSpec stored = CreateStored();
        ServiceSpec before = stored.Clone();

        ServiceSpec spec = ServiceSpecMapping.ToSpec(ServiceSpecMapping.ToDocker(stored), ApiVersions.Newest, stored);
        spec.Task.Container.PullOptions.RegistryAuth = "other";
        spec.Task.Networks[0].Target = "other";
        spec.Update.Monitor.Seconds = 9;

        Assert.Equal(before, stored);
    }

    [Fact]
    public void ToSpec_SpecOfADockerManager_DoesNotChangeItsTasks()
    {
        // Docker's managers store these defaults if the client omits them.
        ServiceSpec stored = Convert(
            """
            {"Name":"web","TaskTemplate":{"ContainerSpec":{"Healthcheck":{"Retries":3},"Mounts":[{"Type":"tmpfs","TmpfsOptions":{}}]}}}
            """
        );
        stored.Task.Container.Healthcheck.Interval = new Duration();
        stored.Task.Container.Healthcheck.StartInterval = new Duration();
        stored.Task.Container.Mounts[0].TmpfsOptions.Options = "null";
        DockerServiceSpec sent = ServiceSpecMapping.ToDocker(stored);
        sent.Mode.Replicated!.Replicas = 5;

        Assert.Equal(stored.Task, ServiceSpecMapping.ToSpec(sent, ApiVersions.Newest, stored).Task);
    }

    [Fact]
    public void ToSpec_ServiceOfProcesses_CanBeScaledButNotChanged()
    {
        ServiceSpec stored = Swarm.Core.ServiceBuilder.Replicated("worker", 1).Process("/bin/worker").Build();
        DockerServiceSpec sent = ServiceSpecMapping.ToDocker(stored);
        Assert.Equal(("process", "process"), (sent.TaskTemplate.Runtime, sent.TaskTemplate.ContainerSpec!.Image));

        sent.Mode.Replicated!.Replicas = 5;
        ServiceSpec scaled = ServiceSpecMapping.ToSpec(sent, ApiVersions.Newest, stored);
        Assert.Equal((5UL, "/bin/worker"), (scaled.Replicated.Replicas, scaled.Task.Generic.Payload.Unpack<ProcessSpec>().Command));

        sent.TaskTemplate.ContainerSpec.Env = ["A=1"];
        EngineApiException error = Assert.Throws<EngineApiException>(() => ServiceSpecMapping.ToSpec(sent, ApiVersions.Newest, stored));
        Assert.Equal(400, error.Status);
        MessageAssert.Mentions(error.Message, "process tasks", "swarmctl service update");
    }

    [Fact]
    public void ToDocker_MonitorOfZero_IsNotReplacedByTheDefault()
    {
        var service = new Service { Spec = CreateStored() };

        DockerService shown = ServiceMapping.ToDocker(service, insertDefaults: true);

        Assert.Equal((0L, 5_000_000_000L), (shown.Spec.UpdateConfig!.Monitor, shown.Spec.RollbackConfig!.Monitor));
    }

    [Theory]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackStarted, "rollback_started", "update rolled back due to a failure")]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackCompleted, "rollback_completed", "rollback completed")]
    public void ToDocker_Rollback_HasDockersMessage(UpdateStatus.Types.UpdateState state, string name, string message)
    {
        var service = new Service
        {
            UpdateStatus = new UpdateStatus { State = state, Message = "update rolled back due to a failure" },
        };

        DockerUpdateStatus shown = ServiceMapping.ToDocker(service).UpdateStatus!;

        Assert.Equal((name, message), (shown.State, shown.Message));
    }

    [Fact]
    public void ToDocker_LabelOfTheTrace_IsHidden()
    {
        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = "web", Labels = { ["a"] = "b", [TraceLabel.Name] = "x" } },
        };

        Assert.Equal(["a"], ServiceSpecMapping.ToDocker(spec).Labels!.Keys);
    }

    [Fact]
    public void ToDocker_StoredDnsServerThatIsNoAddress_IsHidden_AndTheNextUpdateDropsIt()
    {
        ServiceSpec stored = Convert("""{"Name":"web","TaskTemplate":T,"Mode":{"Replicated":{"Replicas":1}}}""");
        stored.Task.Container.DnsConfig = new() { Nameservers = { "127.0.0.1:53", "1.1.1.1" } };

        DockerServiceSpec shown = ServiceSpecMapping.ToDocker(stored);

        Assert.Equal(["1.1.1.1"], shown.TaskTemplate.ContainerSpec!.DnsConfig!.Nameservers!);
        Assert.Equal(["1.1.1.1"], ServiceSpecMapping.ToSpec(shown, ApiVersions.Newest, stored).Task.Container.DnsConfig.Nameservers);
    }

    [Fact]
    public void ToDocker_NetworkAddressesInFormsThatOnlyDotNetReads_AreRewritten()
    {
        var config = new IPAMConfig
        {
            Subnet = "10.0.256/24",
            Range = "10.0.1.0/25",
            Gateway = "0xa.0.1.1",
        };
        var ipam = new IPAMOptions { Configs = { config } };
        var network = new Network
        {
            Spec = new NetworkSpec
            {
                Annotations = new Annotations { Name = "back" },
                Ipam = ipam,
            },
            Ipam = ipam,
        };

        string json = Encoding.UTF8.GetString(EngineJson.Write(NetworkResourceMapping.ToDocker(network)).Span);

        MessageAssert.Mentions(json, "\"10.0.1.0/24\"", "\"10.0.1.0/25\"", "\"10.0.1.1\"");
    }

    [Fact]
    public void ToDocker_OptionsThatAreNoJson_AreHidden()
    {
        var mount = new Mount
        {
            Type = Mount.Types.Type.Tmpfs,
            TmpfsOptions = new() { SizeBytes = 1, Options = "noexec" },
        };

        Assert.Equal(new DockerTmpfsOptions { SizeBytes = 1 }, MountMapping.ToDocker(mount).TmpfsOptions);
    }

    // T stands for a simple task.
    private static ServiceSpec Convert(string json)
    {
        string complete = json.Replace(":T,", """:{"ContainerSpec":{"Image":"nginx"}},""", StringComparison.Ordinal);
        return ServiceSpecMapping.ToSpec(EngineJson.Read<DockerServiceSpec>(Encoding.UTF8.GetBytes(complete)), ApiVersions.Newest);
    }

    // A service with values that the Engine API cannot represent.
    private static ServiceSpec CreateStored() =>
        new()
        {
            Annotations = new Annotations
            {
                Name = "web",
                Indices =
                {
                    new IndexEntry { Key = "k", Val = "v" },
                },
            },
            Task = new TaskSpec
            {
                Container = new ContainerSpec
                {
                    Image = "nginx",
                    PullOptions = new PullOptions { RegistryAuth = "secret" },
                },
                Resources = new ResourceRequirements
                {
                    Limits = new Resources { NanoCpus = 1_000_000_000 },
                    SwapBytes = -1,
                    MemorySwappiness = 0,
                },
                Networks =
                {
                    new NetworkAttachmentConfig { Target = "net1", Addresses = { "10.0.1.9" } },
                },
                ResourceReferences =
                {
                    new ResourceReference { ResourceId = "x", ResourceType = ResourceType.Secret },
                },
            },
            Replicated = new ReplicatedService { Replicas = 2 },
            Update = new UpdateConfig { Parallelism = 1, Monitor = new Duration() },
        };
}
