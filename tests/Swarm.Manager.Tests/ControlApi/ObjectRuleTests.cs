// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the validation rules common to all object kinds.</summary>
public sealed class ObjectRuleTests
{
    [Fact]
    public async Task ObjectId_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service service = await harness.CreateServiceAsync(Specs.Service());

        GetServiceResponse response = await harness.Control.GetService(new GetServiceRequest { ServiceId = service.Id }, harness.Context);

        Assert.Same(service, response.Service);
    }

    [Fact]
    public async Task ObjectId_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        foreach (Func<string, Task> call in Calls(harness))
        {
            await ControlRules.ObjectId.RejectsAsync(() => call(""));
        }
    }

    [Fact]
    public Task ObjectExists_Accepted() => ObjectId_Accepted();

    [Fact]
    public async Task ObjectExists_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        foreach (Func<string, Task> call in Calls(harness))
        {
            await ControlRules.ObjectExists.RejectsAsync(() => call("nothere"));
        }
    }

    [Fact]
    public async Task ObjectVersion_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service service = await harness.CreateServiceAsync(Specs.Service());

        await harness.UpdateServiceAsync(service, static s => s.Replicated.Replicas = 3);
    }

    [Fact]
    public async Task ObjectVersion_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service service = await harness.CreateServiceAsync(Specs.Service());

        await ControlRules.ObjectVersion.RejectsAsync(() =>
            harness.Control.UpdateService(new UpdateServiceRequest { ServiceId = service.Id, Spec = service.Spec }, harness.Context)
        );
    }

    [Fact]
    public Task ObjectSequence_Accepted() => ObjectVersion_Accepted();

    [Fact]
    public async Task ObjectSequence_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service service = await harness.CreateServiceAsync(Specs.Service());
        await harness.UpdateServiceAsync(service, static s => s.Replicated.Replicas = 3);

        await ControlRules.ObjectSequence.RejectsAsync(() => harness.UpdateServiceAsync(service, static s => s.Replicated.Replicas = 4));
    }

    [Fact]
    public async Task AnswerSize_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync(new ControlServiceOptions { MaxResponseBytes = 100_000 });
        await harness.CreateConfigAsync("a", new string('x', 60_000));

        Assert.Single((await harness.Control.ListConfigs(new ListConfigsRequest(), harness.Context)).Configs);
    }

    [Fact]
    public async Task AnswerSize_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync(new ControlServiceOptions { MaxResponseBytes = 100_000 });
        Config first = await harness.CreateConfigAsync("a", new string('x', 60_000));
        await harness.CreateConfigAsync("b", new string('x', 60_000));

        await ControlRules.ResponseSize.RejectsAsync(() => harness.Control.ListConfigs(new ListConfigsRequest(), harness.Context));

        var part = new ListConfigsRequest { Filters = new() { IdPrefixes = { first.Id } } };
        Assert.Same(first, Assert.Single((await harness.Control.ListConfigs(part, harness.Context)).Configs));
    }

    [Fact]
    public async Task AnswerSize_MoreThan2GiB_Rejected()
    {
        // All configs share the same data in memory.
        ByteString data = UnsafeByteOperations.UnsafeWrap(new byte[16 * 1024 * 1024]);
        var state = StoreView.FromObjects(
            7,
            Enumerable
                .Range(0, 150)
                .Select(i => new Config
                {
                    Id = $"config{i}",
                    Spec = new ConfigSpec
                    {
                        Annotations = new Annotations { Name = $"name{i}" },
                        Data = data,
                    },
                })
        );
        using ControlHarness harness = await ControlHarness.StartAsync();
        var control = new ControlService(harness.Writer, harness.Issuer, read: _ => Task.FromResult(state));

        await ControlRules.ResponseSize.RejectsAsync(() => control.ListConfigs(new ListConfigsRequest(), harness.Context));
    }

    private static IEnumerable<Func<string, Task>> Calls(ControlHarness h) =>
        [
            id => h.Control.GetNode(new GetNodeRequest { NodeId = id }, h.Context),
            id => h.Control.UpdateNode(new UpdateNodeRequest { NodeId = id, Spec = new NodeSpec() }, h.Context),
            id => h.Control.RemoveNode(new RemoveNodeRequest { NodeId = id }, h.Context),
            id => h.Control.GetTask(new GetTaskRequest { TaskId = id }, h.Context),
            id => h.Control.RemoveTask(new RemoveTaskRequest { TaskId = id }, h.Context),
            id => h.Control.GetService(new GetServiceRequest { ServiceId = id }, h.Context),
            id => h.Control.UpdateService(new UpdateServiceRequest { ServiceId = id, Spec = Specs.Service() }, h.Context),
            id => h.Control.RemoveService(new RemoveServiceRequest { ServiceId = id }, h.Context),
            id => h.Control.GetCluster(new GetClusterRequest { ClusterId = id }, h.Context),
            id => h.Control.UpdateCluster(new UpdateClusterRequest { ClusterId = id, Spec = new ClusterSpec() }, h.Context),
            id => h.Control.GetSecret(new GetSecretRequest { SecretId = id }, h.Context),
            id => h.Control.UpdateSecret(new UpdateSecretRequest { SecretId = id, Spec = Specs.Secret("s") }, h.Context),
            id => h.Control.RemoveSecret(new RemoveSecretRequest { SecretId = id }, h.Context),
            id => h.Control.GetConfig(new GetConfigRequest { ConfigId = id }, h.Context),
            id => h.Control.UpdateConfig(new UpdateConfigRequest { ConfigId = id, Spec = Specs.Config("c") }, h.Context),
            id => h.Control.RemoveConfig(new RemoveConfigRequest { ConfigId = id }, h.Context),
            id => h.Control.GetNetwork(new GetNetworkRequest { NetworkId = id }, h.Context),
            id => h.Control.RemoveNetwork(new RemoveNetworkRequest { NetworkId = id }, h.Context),
            id => h.Control.GetExtension(new GetExtensionRequest { ExtensionId = id }, h.Context),
            id => h.Control.RemoveExtension(new RemoveExtensionRequest { ExtensionId = id }, h.Context),
            id => h.Control.GetResource(new GetResourceRequest { ResourceId = id }, h.Context),
            id => h.Control.UpdateResource(new UpdateResourceRequest { ResourceId = id }, h.Context),
            id => h.Control.RemoveResource(new RemoveResourceRequest { ResourceId = id }, h.Context),
            id => h.Control.GetVolume(new GetVolumeRequest { VolumeId = id }, h.Context),
            id => h.Control.UpdateVolume(new UpdateVolumeRequest { VolumeId = id, Spec = new VolumeSpec() }, h.Context),
            id => h.Control.RemoveVolume(new RemoveVolumeRequest { VolumeId = id }, h.Context),
        ];
}
