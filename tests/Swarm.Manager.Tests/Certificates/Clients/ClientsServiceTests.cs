// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Rpc;
using static Google.Protobuf.MessageExtensions;
using IMessage = Google.Protobuf.IMessage;

namespace Swarm.Manager.Tests.Clients;

public sealed class ClientsServiceTests
{
    private readonly ClientsWorld _world = new();

    [Fact]
    public void Create_Client_CanReadAndWriteFromAnotherHost()
    {
        var control = new Control.ControlClient(_world.Connect(_world.Create("alice")));

        var request = new CreateConfigRequest { Spec = ControlApi.Specs.Config("c", "data") };
        _world.Manager.Ask(async () => await control.CreateConfigAsync(request));

        Assert.Single(_world.Manager.Ask(async () => await control.ListConfigsAsync(new ListConfigsRequest())).Configs);
    }

    [Fact]
    public void Create_Response_ContainsTheManagersAndThePermissions()
    {
        CreateClientResponse created = _world.Send(ClientsWorld.Request("alice", _world.Manager.Issuer.CreateRequest(), isReadOnly: true));

        Assert.Equal([ManagerWorld.Address], created.Managers);
        Assert.Equal(_world.Manager.Bootstrap.Ca.CertificatePem, created.RootCertificate);
        Assert.Equal(("alice", true), (created.Client.Name, created.Client.ReadOnly));
        Assert.InRange((created.Client.ExpiresAt - created.Client.CreatedAt).ToTimeSpan().TotalDays, 89.99, 90);
    }

    [Fact]
    public void Create_SeveralClients_OpensTheCaOnce()
    {
        _world.Create("alice");
        CertificateKeyPair first = _world.Manager.Issuer.Roots[^1];
        _world.Manager.Issuer.Roots.Clear();

        _world.Create("bob");

        Assert.Same(first, Assert.Single(_world.Manager.Issuer.Roots));
    }

    [Fact]
    public void Create_ReadOnlyClient_CannotWrite()
    {
        var control = new Control.ControlClient(_world.Connect(_world.Create("bob", isReadOnly: true)));

        Assert.Single(_world.Manager.Ask(async () => await control.ListNodesAsync(new ListNodesRequest())).Nodes);
        var request = new CreateConfigRequest { Spec = ControlApi.Specs.Config("c", "data") };
        RpcException e = Rejected(async () => await control.CreateConfigAsync(request));
        MessageAssert.Mentions(e.Status.Detail, "Permission denied", "Control/CreateConfig", "write access", "read-only client");
    }

    [Fact]
    public void Client_CannotCreateClients()
    {
        var clients = new Api.Ext.Clients.ClientsClient(_world.Connect(_world.Create("alice")));
        CreateClientRequest request = ClientsWorld.Request("mallory", _world.Manager.Issuer.CreateRequest());

        Assert.Equal(StatusCode.PermissionDenied, Rejected(async () => await clients.CreateAsync(request)).StatusCode);
        Assert.Equal(["alice"], _world.Names);
    }

    [Fact]
    public void Revoke_Client_IsRejectedAndItsNameIsFree()
    {
        var control = new Control.ControlClient(_world.Connect(_world.Create("alice")));
        _world.Manager.Ask(async () => await control.ListNodesAsync(new ListNodesRequest()));

        Assert.Equal("alice", _world.Revoke("alice").Name);

        RpcException e = Rejected(async () => await control.ListNodesAsync(new ListNodesRequest()));
        MessageAssert.Mentions(e.Status.Detail, "Permission denied", "revoked", "new client file");
        Assert.Empty(_world.Names);
        var again = new Control.ControlClient(_world.Connect(_world.Create("alice")));
        Assert.Single(_world.Manager.Ask(async () => await again.ListNodesAsync(new ListNodesRequest())).Nodes);
        Assert.Equal(StatusCode.PermissionDenied, Rejected(async () => await control.ListNodesAsync(new ListNodesRequest())).StatusCode);
    }

    [Fact]
    public void Revoke_UnknownClient_IsNotFound()
    {
        _world.Create("alice");

        var request = new RevokeClientRequest { Client = "bob" };
        Assert.Equal(StatusCode.NotFound, Rejected(async () => await _world.Local.RevokeAsync(request)).StatusCode);
        Assert.Equal(["alice"], _world.Names);
    }

    [Fact]
    public void Revoke_OpenWatch_EndsBeforeItsNextMessage()
    {
        var watch = new Api.Watch.WatchClient(_world.Connect(_world.Create("alice")));
        using AsyncServerStreamingCall<WatchMessage> call = watch.Watch(new WatchRequest());
        Assert.True(_world.Manager.Ask(() => call.ResponseStream.MoveNext(default)));
        _world.Create("bob");
        Assert.True(_world.Manager.Ask(() => call.ResponseStream.MoveNext(default)));

        _world.Revoke("alice");

        Assert.Equal(
            StatusCode.PermissionDenied,
            Rejected(async () =>
            {
                while (await call.ResponseStream.MoveNext(default))
                {
                    Assert.DoesNotContain(call.ResponseStream.Current.Events, static e => e.Action == WatchActionKind.WatchActionRemove);
                }
            }).StatusCode
        );
    }

    [Fact]
    public void Create_SameRequestAgain_GivesTheSameClient()
    {
        CreateClientRequest request = ClientsWorld.Request("alice", _world.Manager.Issuer.CreateRequest());

        Assert.Equal(_world.Send(request).Client.Id, _world.Send(request).Client.Id);

        Assert.Equal(["alice"], _world.Names);
        _world.Revoke("alice");
        RpcException e = Rejected(async () => await _world.Local.CreateAsync(request));
        MessageAssert.Mentions(e.Status.Detail, "revoked", "new key");
    }

    [Fact]
    public void Create_SameKeyWithShorterValidity_CanStillBeRevokedLater()
    {
        CertificateKeyPair key = _world.Manager.Issuer.CreateRequest();
        string id = _world.Send(ClientsWorld.Request("alice", key, validity: TimeSpan.FromDays(30))).Client.Id;
        _world.Send(ClientsWorld.Request("alice", key, validity: TimeSpan.FromMinutes(2)));
        _world.Manager.Loop.RunFor(TimeSpan.FromMinutes(3));
        _world.Create("bob");

        Assert.Equal(id, _world.Revoke("alice").Id);
    }

    [Fact]
    public void Create_SameKeyWithOtherPermissions_IsRejected()
    {
        CertificateKeyPair key = _world.Manager.Issuer.CreateRequest();
        _world.Send(ClientsWorld.Request("alice", key));
        CreateClientRequest request = ClientsWorld.Request("alice", key, isReadOnly: true);

        Assert.Equal(StatusCode.AlreadyExists, Rejected(async () => await _world.Local.CreateAsync(request)).StatusCode);
    }

    [Fact]
    public void Revoke_ClientWithTheKeyOfANode_DoesNotBlockTheNode()
    {
        FakeNode node = _world.Manager.JoinedNode();
        var request = new CreateClientRequest { Name = "alice", Csr = _world.Manager.State.Get<Node>(node.Id)!.Certificate.Csr };
        string id = _world.Send(request).Client.Id;

        _world.Revoke("alice");

        Assert.True(_world.Manager.Manager.IsBlacklisted(id));
        Assert.False(_world.Manager.Manager.IsBlacklisted(node.Id));
    }

    [Fact]
    public void Revoke_ManagerDoesNotKnowItYet_LeaderRejectsTheClient()
    {
        ClientCredentials alice = _world.Create("alice");
        var control = new Control.ControlClient(_world.Connect(RpcTrust.Client(alice), _world.AddOutdatedListener()));
        Assert.Single(_world.Manager.Ask(async () => await control.ListNodesAsync(new ListNodesRequest())).Nodes);

        _world.Revoke("alice");

        Assert.Equal(StatusCode.PermissionDenied, Rejected(async () => await control.ListNodesAsync(new ListNodesRequest())).StatusCode);
    }

    [Fact]
    public void Worker_ManagerHasAnOldSetting_LeaderAppliesTheNewSetting()
    {
        var worker = RpcTrust.Mutual(new NodeCredentialsSource(_world.Manager.JoinedNode().Credentials));
        var control = new Control.ControlClient(_world.Connect(worker, _world.AddOutdatedListener()));

        Assert.Equal(StatusCode.PermissionDenied, Rejected(async () => await control.ListNodesAsync(new ListNodesRequest())).StatusCode);

        AllowWorkers(WorkerClients.Full);
        Assert.Equal(2, _world.Manager.Ask(async () => await control.ListNodesAsync(new ListNodesRequest())).Nodes.Count);
    }

    [Fact]
    public void Worker_MayOnlyReadNow_ItsOpenWatchEnds()
    {
        AllowWorkers(WorkerClients.Full);
        var worker = RpcTrust.Mutual(new NodeCredentialsSource(_world.Manager.JoinedNode().Credentials));
        var watch = new Api.Watch.WatchClient(_world.Connect(worker, ManagerWorld.Address));
        using AsyncServerStreamingCall<WatchMessage> call = watch.Watch(new WatchRequest());
        Assert.True(_world.Manager.Ask(() => call.ResponseStream.MoveNext(default)));

        AllowWorkers(WorkerClients.ReadOnly);

        Assert.Equal(
            StatusCode.Unavailable,
            Rejected(async () =>
            {
                while (await call.ResponseStream.MoveNext(default))
                {
                    Assert.DoesNotContain(call.ResponseStream.Current.Events, static e =>
                        e.Object.Cluster.GetWorkerClients() == WorkerClients.ReadOnly
                    );
                }
            }).StatusCode
        );
    }

    [Fact]
    public void WorkerRole_ManagerIsStarting_IsUnavailable()
    {
        var starting = new ManagerWorld(start: false);

        SwarmException e = Assert.Throws<SwarmException>(() => starting.Manager.GetWorkerClientRole("worker"));

        Assert.Equal(SwarmErrorCode.Unavailable, e.Code);
    }

    [Fact]
    public void Create_UsedName_IsRejectedUntilItsClientHasExpired()
    {
        _world.Create("alice", validity: TimeSpan.FromMinutes(2));
        CreateClientRequest request = ClientsWorld.Request("Alice", _world.Manager.Issuer.CreateRequest());
        Assert.Equal(StatusCode.AlreadyExists, Rejected(async () => await _world.Local.CreateAsync(request)).StatusCode);

        _world.Manager.Loop.RunFor(TimeSpan.FromMinutes(3));

        Assert.Equal("Alice", _world.Send(request).Client.Name);
        Assert.Equal(["Alice"], _world.Names);
    }

    [Fact]
    public void Client_Expired_IsRejected()
    {
        ClientCredentials alice = _world.Create("alice", validity: TimeSpan.FromMinutes(2));
        _world.Manager.Loop.RunFor(TimeSpan.FromMinutes(3));

        var control = new Control.ControlClient(_world.Connect(alice));
        RpcException e = Rejected(async () => await control.ListNodesAsync(new ListNodesRequest()));

        Assert.Contains("rejected this client's certificate", e.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Certificate_OfAFormerRoot_IsAcceptedUntilItExpiresOrIsRevoked()
    {
        SwarmManager manager = _world.Manager.Manager;
        ClientCredentials alice = _world.Create("alice", validity: TimeSpan.FromMinutes(2));
        ClientCredentials bob = _world.Create("bob");

        // Anyone who holds the key of a previous root can forge certificates for the same client.
        ClientCredentials forged = _world.Manager.Bootstrap.Ca.IssueClientCredentials(
            bob.ClientId,
            isReadOnly: false,
            bob.Organization,
            TimeSpan.FromDays(1),
            _world.Manager.Mailbox.Time.GetUtcNow()
        );

        Assert.True(manager.IsLatestCertificate(alice.ClientId, alice.Pair.CertificatePem));
        Assert.True(manager.IsLatestCertificate(bob.ClientId, bob.Pair.CertificatePem));
        Assert.False(manager.IsLatestCertificate(bob.ClientId, forged.Pair.CertificatePem));
        _world.Manager.Loop.RunFor(TimeSpan.FromMinutes(3));
        _world.Revoke("bob");
        Assert.False(manager.IsLatestCertificate(alice.ClientId, alice.Pair.CertificatePem));
        Assert.False(manager.IsLatestCertificate(bob.ClientId, bob.Pair.CertificatePem));
    }

    [Theory]
    [InlineData("", 3600, "is not a valid client name")]
    [InlineData("../alice", 3600, "is not a valid client name")]
    [InlineData("alice", 59, "a client's validity period must be between 1 minute and 3650 days")]
    [InlineData("alice", 400_000_000, "a client's validity period must be")]
    public void Create_BadRequest_IsRejected(string name, int seconds, string message)
    {
        CreateClientRequest request = ClientsWorld.Request(
            name,
            _world.Manager.Issuer.CreateRequest(),
            validity: TimeSpan.FromSeconds(seconds)
        );

        RpcException e = Rejected(async () => await _world.Local.CreateAsync(request));

        Assert.Equal(StatusCode.InvalidArgument, e.StatusCode);
        Assert.Contains(message, e.Status.Detail, StringComparison.Ordinal);
        Assert.Empty(_world.Names);
    }

    [Fact]
    public void JoinTokens_AreOnlyForClientsThatMayWrite()
    {
        string token = _world.Manager.Bootstrap.ManagerToken.Text;
        foreach (bool isReadOnly in new[] { false, true })
        {
            CallInvoker client = _world.Connect(_world.Create("client-" + isReadOnly, isReadOnly));
            var control = new Control.ControlClient(client);
            string id = _world.Manager.Bootstrap.ClusterId;
            Cluster[] seen =
            [
                _world.Manager.Ask(async () => await control.GetClusterAsync(new GetClusterRequest { ClusterId = id })).Cluster,
                .. _world.Manager.Ask(async () => await control.ListClustersAsync(new ListClustersRequest())).Clusters,
                .. WatchCluster(client),
            ];

            Assert.Equal(4, seen.Length);
            Assert.All(seen, c => Assert.Equal(isReadOnly ? null : token, c.RootCa.JoinTokens?.Manager));
        }

        Assert.Equal(token, _world.Manager.State.Get<Cluster>(_world.Manager.Bootstrap.ClusterId)!.RootCa.JoinTokens.Manager);
    }

    [Fact]
    public void RegistryCredentials_AreOnlyForClientsThatMayWrite()
    {
        string id = _world
            .Manager.CreateService("web", 1, static c => c.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "password" })
            .Id;
        _world.Manager.Until(() => _world.Manager.State.TasksByService(id).Any());
        foreach (bool isReadOnly in new[] { false, true })
        {
            var control = new Control.ControlClient(_world.Connect(_world.Create("client-" + isReadOnly, isReadOnly)));
            TaskSpec[] seen =
            [
                _world.Manager.Ask(async () => await control.GetServiceAsync(new GetServiceRequest { ServiceId = id })).Service.Spec.Task,
                .. _world
                    .Manager.Ask(async () => await control.ListServicesAsync(new ListServicesRequest()))
                    .Services.Select(static s => s.Spec.Task),
                .. _world.Manager.Ask(async () => await control.ListTasksAsync(new ListTasksRequest())).Tasks.Select(static t => t.Spec),
            ];

            Assert.Equal(3, seen.Length);
            Assert.All(seen, s => Assert.Equal(isReadOnly ? null : "password", s.Container.PullOptions?.RegistryAuth));
        }
    }

    [Fact]
    public void Passwords_InAnySpec_AreOnlyForClientsThatMayWrite()
    {
        const string Password = "TOP-SECRET";
        var admin = new Control.ControlClient(_world.Connect(_world.Create("admin")));
        ServiceSpec container = ServiceBuilder.Replicated("container", 1).Image("web:1").Build();
        container.Task.Container.Env.Add("PASSWORD=" + Password);
        container.Task.LogDriver = new Driver { Name = "splunk", Options = { ["splunk-token"] = Password } };
        container.Task.Container.Mounts.Add(
            new Mount
            {
                Type = Mount.Types.Type.Volume,
                Source = "share",
                Target = "/share",
                VolumeOptions = new()
                {
                    DriverConfig = new Driver { Name = "local", Options = { ["o"] = "password=" + Password } },
                },
            }
        );
        foreach (
            ServiceSpec spec in (ServiceSpec[])
                [
                    container,
                    Generic("process", RuntimeNames.Process, new ProcessSpec { Command = "db", Env = { "PASSWORD=" + Password } }),
                    Generic("work", RuntimeNames.InProcess, new InProcessSpec { Name = "work", Settings = { ["PASSWORD"] = Password } }),
                ]
        )
        {
            Service service = _world
                .Manager.Ask(async () => await admin.CreateServiceAsync(new CreateServiceRequest { Spec = spec }))
                .Service;
            spec.Task.ForceUpdate++;
            var update = new UpdateServiceRequest
            {
                ServiceId = service.Id,
                ServiceVersion = service.Meta.Version,
                Spec = spec,
            };
            _world.Manager.Ask(async () => await admin.UpdateServiceAsync(update));
        }

        var volume = new VolumeSpec
        {
            Annotations = new Annotations { Name = "disk" },
            Driver = new Driver { Name = "csi", Options = { ["PASSWORD"] = Password } },
            AccessMode = new VolumeAccessMode { Block = new() },
        };
        _world.Manager.Ask(async () => await admin.CreateVolumeAsync(new CreateVolumeRequest { Spec = volume }));
        string id = _world.Manager.State.GetByName<Service>("container")!.Id;
        foreach (bool isReadOnly in new[] { true, false })
        {
            CallInvoker client = _world.Connect(_world.Create("client-" + isReadOnly, isReadOnly));
            var control = new Control.ControlClient(client);
            IMessage[] seen =
            [
                _world.Manager.Ask(async () => await control.GetServiceAsync(new GetServiceRequest { ServiceId = id })),
                _world.Manager.Ask(async () => await control.ListServicesAsync(new ListServicesRequest())),
                _world.Manager.Ask(async () => await control.ListTasksAsync(new ListTasksRequest())),
                _world.Manager.Ask(async () => await control.ListResourcesAsync(new ListResourcesRequest())),
                _world.Manager.Ask(async () => await control.ListVolumesAsync(new ListVolumesRequest())),
                _world.Manager.Ask(async () =>
                {
                    var request = new WatchRequest
                    {
                        Entries =
                        {
                            new WatchRequest.Types.WatchEntry { Kind = "service", Action = WatchActionKind.WatchActionUpdate },
                        },
                        IncludeOldObject = true,
                    };
                    using AsyncServerStreamingCall<WatchMessage> watch = new Api.Watch.WatchClient(client).Watch(request);
                    await watch.ResponseStream.MoveNext(default);
                    Service service = _world.Manager.State.Get<Service>(id)!;
                    await admin.UpdateServiceAsync(
                        new()
                        {
                            ServiceId = id,
                            ServiceVersion = service.Meta.Version,
                            Spec = service.Spec,
                        }
                    );
                    await watch.ResponseStream.MoveNext(default);
                    return watch.ResponseStream.Current;
                }),
            ];

            foreach (string bytes in seen.Select(static message => message.ToByteString().ToStringUtf8()))
            {
                Assert.Contains("PASSWORD", bytes, StringComparison.Ordinal);
                Assert.True(isReadOnly != bytes.Contains(Password, StringComparison.Ordinal), bytes);
            }
        }

        static ServiceSpec Generic(string name, string kind, IMessage payload) =>
            new()
            {
                Annotations = new Annotations { Name = name },
                Replicated = new ReplicatedService { Replicas = 1 },
                Task = new TaskSpec
                {
                    Generic = new GenericRuntimeSpec { Kind = kind, Payload = Api.Internal.Payloads.Pack(payload) },
                },
            };
    }

    [Fact]
    public void Backup_ContainsNoClients()
    {
        _world.Create("alice");

        Assert.Single(_world.Manager.State.All<Resource>());
        Assert.DoesNotContain(Swarm.Manager.BackupContent.GetObjects(_world.Manager.State, _world.Manager.Manager.Kinds), static o =>
            o is Resource or Extension
        );
    }

    [Fact]
    public void Clients_OverTheLimit_AreRejected()
    {
        var limited = new ClientInfo { Id = "a", Name = "a" };
        _world.Create("alice");

        SwarmException e = Assert.Throws<SwarmException>(() =>
            _world.Manager.Ask(async () =>
            {
                await _world.Manager.Manager.Writer.SubmitAsync("test", tx => ClientRecords.Create(tx, limited, maxClients: 1));
                return true;
            })
        );

        Assert.Equal(SwarmErrorCode.ResourceExhausted, e.Code);
    }

    // Gets the cluster before and after a change.
    private IEnumerable<Cluster> WatchCluster(CallInvoker client)
    {
        using AsyncServerStreamingCall<WatchMessage> call = new Api.Watch.WatchClient(client).Watch(
            new WatchRequest
            {
                Entries =
                {
                    new WatchRequest.Types.WatchEntry { Kind = "cluster", Action = WatchActionKind.WatchActionUpdate },
                },
                IncludeOldObject = true,
            }
        );
        Assert.True(_world.Manager.Ask(() => call.ResponseStream.MoveNext(default)));
        _world.Manager.Ask(async () =>
        {
            await _world.Manager.Manager.Writer.SubmitAsync("test", tx =>
            {
                Cluster cluster = tx.All<Cluster>().Single();
                tx.Update(cluster.WithSpec(cluster.Spec.WithTaskDefaults(new TaskDefaults())));
            });
            return true;
        });
        Assert.True(_world.Manager.Ask(() => call.ResponseStream.MoveNext(default)));
        WatchMessage.Types.Event change = Assert.Single(call.ResponseStream.Current.Events);
        return [change.Object.Cluster, change.OldObject.Cluster];
    }

    private void AllowWorkers(string value) =>
        _world.Manager.Ask(async () =>
        {
            await _world.Manager.Manager.Writer.SubmitAsync("test", tx =>
            {
                Cluster cluster = tx.All<Cluster>().Single();
                tx.Update(
                    cluster.WithSpec(
                        cluster.Spec.WithAnnotations(cluster.Spec.Annotations.WithLabels([KeyValuePair.Create(WorkerClients.Label, value)]))
                    )
                );
            });
            return true;
        });

    private RpcException Rejected(Func<Task> call) => _world.Manager.Ask(() => Assert.ThrowsAsync<RpcException>(call));
}
