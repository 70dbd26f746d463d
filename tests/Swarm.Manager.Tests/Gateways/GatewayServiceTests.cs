// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Clients;
using Swarm.Manager.Tests.EndToEnd;

namespace Swarm.Manager.Tests.Gateways;

/// <summary>Uses a full manager to test who receives private keys and how gateways reach containers.</summary>
public sealed class GatewayServiceTests
{
    private const string Host = "shop.example";

    private readonly ClientsWorld _clients = new();

    private ManagerWorld World => _clients.Manager;

    [Fact]
    public void Follow_Worker_GetsKeysAndCanRead_OnlyWhileItHasTheLabel()
    {
        string pem = PublishWithCertificate();
        FakeNode worker = World.JoinedNode();
        CallInvoker invoker = worker.Connect().Invoker;
        void ListServices() => World.Do(worker.Mailbox, async () => await new Control.ControlClient(invoker).ListServicesAsync(new()));

        Assert.Contains("--label-add swarm.gateway=true", AssertDenied(() => Next(Follow(invoker))), StringComparison.Ordinal);
        AssertDenied(ListServices);

        SetLabel(worker, "true");
        using AsyncServerStreamingCall<HostChanges> call = Follow(invoker);
        Assert.Equal(pem, Next(call).Changed.Single().Pem.ToStringUtf8());
        ListServices();

        SetLabel(worker, "false");
        AssertDenied(() => Next(call));
        AssertDenied(ListServices);
    }

    [Fact]
    public void Client_ThatMayWrite_ReadsTheStateButNoKey()
    {
        PublishWithCertificate();
        CallInvoker client = _clients.Connect(_clients.Create("alice"));
        var control = new Control.ControlClient(client);

        ListSecretsResponse secrets = World.Ask(async () => await control.ListSecretsAsync(new()));
        ListResourcesResponse resources = World.Ask(async () =>
            await control.ListResourcesAsync(new() { Filters = new() { Kind = ManagerRecords.HostKind } })
        );

        AssertDenied(() => Next(Follow(client)));
        Assert.Equal(secrets.Secrets.Single().Id, ManagerRecords.ReadHost(resources.Resources.Single())!.SecretId);
        Assert.All<IMessage>([secrets, resources], static m =>
            Assert.DoesNotContain("PRIVATE", m.ToByteString().ToStringUtf8(), StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Follow_ServiceIsRemoved_RemovesItsHostNameAndItsRecord()
    {
        PublishWithCertificate();
        using AsyncServerStreamingCall<HostChanges> call = Follow(World.Local.Invoker);
        Assert.True(Next(call).IsComplete);

        World.Ask(async () => await World.Control.RemoveServiceAsync(new() { ServiceId = World.State.All<Service>().Single().Id }));

        Assert.Equal([Host], Next(call).Removed);
        Assert.Empty(World.State.ResourcesByKind(ManagerRecords.HostKind));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Container_GetsAHostName_IsReplacedOnceByATaskWithAPort(bool hasNetwork)
    {
        World.JoinedNode();
        var network = new NetworkSpec
        {
            Annotations = new Annotations { Name = "back" },
            DriverConfig = new Driver { Name = "overlay" },
        };
        World.Ask(async () => await World.Control.CreateNetworkAsync(new() { Spec = network }));
        Service service = World.CreateService("shop", 1);
        uint[]? GetPorts() => World.Running(service.Id) is [var task] ? [.. task.Endpoint.Ports.Select(static p => p.TargetPort)] : null;
        Change(spec => spec.Task.Networks.AddRange(hasNetwork ? [new NetworkAttachmentConfig { Target = "back" }] : []));
        World.Until(() => GetPorts() is [] && World.Running(service.Id)[0].Networks.Count > 0 == hasNetwork);

        Change(static spec => spec.Annotations.Labels[GatewayLabels.Host] = Host);
        World.Until(() => GetPorts() is [80]);
        Assert.Empty(World.State.Get<Service>(service.Id)!.Endpoint?.Ports ?? []);

        int tasks = World.State.Count<ClusterTask>();
        Change(static spec => spec.Annotations.Labels[GatewayLabels.Host] = "other.example");
        Assert.Equal(tasks, World.State.Count<ClusterTask>());

        Change(static spec => spec.Annotations.Labels[GatewayLabels.Port] = "8080");
        World.Until(() => GetPorts() is [8080]);
        Change(static spec => spec.Annotations.Labels[GatewayLabels.OpenPort] = "false");
        World.Until(() => GetPorts() is []);
    }

    private static AsyncServerStreamingCall<HostChanges> Follow(CallInvoker invoker) =>
        new Api.Ext.Gateways.GatewaysClient(invoker).Follow(new());

    private static string AssertDenied(Action call)
    {
        RpcException error = Assert.Throws<RpcException>(call);
        Assert.Equal(StatusCode.PermissionDenied, error.StatusCode);
        return error.Status.Detail;
    }

    private HostChanges Next(AsyncServerStreamingCall<HostChanges> call)
    {
        Assert.True(World.Ask(() => call.ResponseStream.MoveNext(CancellationToken.None)));
        return call.ResponseStream.Current;
    }

    private string PublishWithCertificate()
    {
        string pem = TestCertificates.Create(Host, World.Mailbox.Time.GetUtcNow());
        World.Do(World.Mailbox, () =>
            World.Manager.Writer.SubmitAsync("test", tx =>
                HostCertificateSecrets.Put(tx, HostCertificateSecrets.Prefix + Host, pem, AcmeSettings.LetsEncrypt)
            )
        );
        World.CreateService("shop", 0);
        Change(static spec => spec.Annotations.Labels[GatewayLabels.Host] = Host);
        World.Until(() => World.State.ResourcesByKind(ManagerRecords.HostKind).Any());
        return pem;
    }

    private void Change(Action<ServiceSpec> change) =>
        World.Ask(async () =>
        {
            Service service = World.State.All<Service>().Single();
            ServiceSpec spec = service.Spec.Clone();
            change(spec);
            return await World.Control.UpdateServiceAsync(
                new()
                {
                    ServiceId = service.Id,
                    ServiceVersion = service.Meta.Version,
                    Spec = spec,
                }
            );
        });

    private void SetLabel(FakeNode worker, string value) => World.Do(World.Mailbox, () => World.Manager.Writer.SubmitAsync("test", tx =>
            {
                Node node = tx.Get<Node>(worker.Id)!;
                tx.Update(node.WithSpec(node.Spec.WithAnnotations(new Annotations { Labels = { [GatewayLabels.NodeLabel] = value } })));
            }));
}
