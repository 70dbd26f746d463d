// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using static Swarm.Manager.RequestedObjects;
using Extension = Swarm.Api.Objects.Extension;
using SpecRules = Swarm.Core.SpecRules;
using SpecValidator = Swarm.Core.Internal.SpecValidator;
using StringValue = Google.Protobuf.WellKnownTypes.StringValue;

namespace Swarm.Manager;

/// <summary>
/// Implements the gRPC control API. Requests are authorized by <c>AuthorizationInterceptor</c> and validated here. Writes go through the
/// store writer, and reads reflect every write acknowledged by any manager. Methods throw <see cref="Swarm.Core.SwarmException"/>, which
/// the server converts to a gRPC status. This type is thread-safe.
/// </summary>
internal sealed class ControlService : Control.ControlBase
{
    private readonly StoreWriter _writer;
    private readonly CertificateIssuer _issuer;
    private readonly ControlServiceOptions _options;
    private readonly ManagerStatusList _managers;
    private readonly StateReader _state;
    private readonly RootCaChanges _roots;
    private readonly ServiceAdmission _admission;

    /// <summary>Creates the service.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="issuer">Generates join token secrets.</param>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <param name="managers">The manager statuses to include in node responses, if any.</param>
    /// <param name="read">
    /// Returns the state for reads. With multiple managers, it must be linearizable, like <see cref="RaftProposer.ReadAsync"/>. Defaults to
    /// the writer's committed state.
    /// </param>
    /// <param name="external">The client for external CAs, or null if they are not supported.</param>
    /// <param name="time">The clock used for root certificate validity. Defaults to the system clock.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public ControlService(
        StoreWriter writer,
        CertificateIssuer issuer,
        ControlServiceOptions? options = null,
        ManagerStatusList? managers = null,
        Func<CancellationToken, Task<StoreView>>? read = null,
        IExternalCaClient? external = null,
        TimeProvider? time = null
    )
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(issuer);
        _writer = writer;
        _issuer = issuer;
        _options = options ?? new ControlServiceOptions();
        _managers = managers ?? new ManagerStatusList();
        _state = new StateReader(writer, read ?? (_ => Task.FromResult(_writer.Committed)));
        _roots = new RootCaChanges(issuer, new ExternalSigner(external, issuer), time ?? TimeProvider.System);
        _admission = new ServiceAdmission(_options.Features, _managers) { Capacity = _options.Capacity };
        _options.Validate();
    }

    public override async Task<GetNodeResponse> GetNode(GetNodeRequest request, ServerCallContext context) =>
        new() { Node = _managers.WithManagerStatus(Read<Node>(await StateAsync(context), request.NodeId)) };

    public override async Task<ListNodesResponse> ListNodes(ListNodesRequest request, ServerCallContext context) =>
        new()
        {
            Nodes = { Limit(ListFilter.Nodes(await StateAsync(context), request.Filters ?? new()).Select(_managers.WithManagerStatus)) },
        };

    public override Task<UpdateNodeResponse> UpdateNode(UpdateNodeRequest request, ServerCallContext context)
    {
        RequireId<Node>(request.NodeId);
        SpecValidator.Validate(request.Spec);
        return WriteAsync(
            context,
            tx =>
            {
                Node stored = ReadForUpdate<Node>(tx, request.NodeId, request.NodeVersion);
                NodeCommands.CheckRole(tx, stored, request.Spec.DesiredRole, _managers.Members);
                return Update(tx, context, NodeCommands.ApplySpec(tx, stored, request.Spec));
            },
            (Node o) => new UpdateNodeResponse { Node = _managers.WithManagerStatus(o) },
            request.NodeId
        );
    }

    public override Task<RemoveNodeResponse> RemoveNode(RemoveNodeRequest request, ServerCallContext context) =>
        RemoveAsync<Node, RemoveNodeResponse>(request.NodeId, context, (tx, node) =>
            NodeCommands.Remove(tx, node, request.Force, _issuer, _managers.Members)
        );

    public override async Task<GetTaskResponse> GetTask(GetTaskRequest request, ServerCallContext context) =>
        new() { Task = Read<ClusterTask>(await StateAsync(context), request.TaskId) };

    public override async Task<ListTasksResponse> ListTasks(ListTasksRequest request, ServerCallContext context) =>
        new() { Tasks = { Limit(ListFilter.Tasks(await StateAsync(context), request.Filters ?? new())) } };

    public override Task<RemoveTaskResponse> RemoveTask(RemoveTaskRequest request, ServerCallContext context) =>
        RemoveAsync<ClusterTask, RemoveTaskResponse>(request.TaskId, context, static (tx, task) =>
        {
            WorkspaceRules.TaskRemoval.Require(!TaskSettings.IsSuspendable(task), task.Id);
            tx.Remove<ClusterTask>(task.Id);
        });

    public override async Task<GetServiceResponse> GetService(GetServiceRequest request, ServerCallContext context)
    {
        Service service = Read<Service>(await StateAsync(context), request.ServiceId);
        return new GetServiceResponse { Service = request.InsertDefaults ? ServiceDefaults.Fill(service) : service };
    }

    public override async Task<ListServicesResponse> ListServices(ListServicesRequest request, ServerCallContext context) =>
        new() { Services = { Limit(ListFilter.Services(await StateAsync(context), request.Filters ?? new())) } };

    public override async Task<ListServiceStatusesResponse> ListServiceStatuses(
        ListServiceStatusesRequest request,
        ServerCallContext context
    )
    {
        StoreView state = await StateAsync(context);
        return new() { Statuses = { Limit(request.Services.Select(id => ServiceStatuses.CountTasks(state, id))) } };
    }

    public override Task<CreateServiceResponse> CreateService(CreateServiceRequest request, ServerCallContext context)
    {
        SpecValidator.Validate(request.Spec);
        return WriteAsync(
            context,
            tx => _admission.Write(tx, new SpecRequest(SpecCause.Create, new Service(), request.Spec) { Caller = context.FindCaller() }).Id,
            static (Service o) => new CreateServiceResponse { Service = o }
        );
    }

    public override Task<UpdateServiceResponse> UpdateService(UpdateServiceRequest request, ServerCallContext context)
    {
        RequireId<Service>(request.ServiceId);
        SpecRules.EnumValue.Require(Enum.IsDefined(request.Rollback), "rollback", request.Rollback);
        bool rollback = request.Rollback == UpdateServiceRequest.Types.Rollback.Previous;
        if (!rollback)
        {
            SpecValidator.Validate(request.Spec);
        }

        return WriteAsync(
            context,
            tx =>
            {
                // Check the name before the version, as SwarmKit does, because clients depend on which error they get.
                string name = Read<Service>(tx, request.ServiceId).Spec.Annotations.Name;
                ControlRules.ServiceRename.Require(rollback || request.Spec.Annotations.Name == name);
                Service stored = ReadServiceForUpdate(tx, request.ServiceId, request.ServiceVersion);
                SpecRequest change = rollback
                    ? Rollbacks.ToPrevious(stored)
                    : new SpecRequest(SpecCause.Update, stored, WithoutForeignCredentials(request.Spec, stored));
                return _admission.Write(tx, change with { Caller = context.FindCaller() }).Id;
            },
            static (Service o) => new UpdateServiceResponse { Service = o },
            request.ServiceId,
            rollback
        );
    }

    /// <inheritdoc/>
    /// <remarks>Removes only the service object. The controllers then stop and delete its tasks.</remarks>
    public override Task<RemoveServiceResponse> RemoveService(RemoveServiceRequest request, ServerCallContext context) =>
        RemoveAsync<Service, RemoveServiceResponse>(request.ServiceId, context, static (tx, service) => tx.Remove<Service>(service.Id));

    public override async Task<GetNetworkResponse> GetNetwork(GetNetworkRequest request, ServerCallContext context)
    {
        StoreView state = await StateAsync(context);
        RequireId<Network>(request.NetworkId + request.Name);
        return new GetNetworkResponse { Network = ReadNetwork(state, request.NetworkId, request.Name) };
    }

    public override async Task<ListNetworksResponse> ListNetworks(ListNetworksRequest request, ServerCallContext context) =>
        new() { Networks = { Limit(ListFilter.Networks(await StateAsync(context), request.Filters ?? new())) } };

    public override Task<CreateNetworkResponse> CreateNetwork(CreateNetworkRequest request, ServerCallContext context)
    {
        SpecValidator.Validate(request.Spec);
        return WriteAsync(
            context,
            tx => NetworkCommands.Create(tx, request.Spec),
            static (Network o) => new CreateNetworkResponse { Network = o }
        );
    }

    public override Task<RemoveNetworkResponse> RemoveNetwork(RemoveNetworkRequest request, ServerCallContext context)
    {
        RequireId<Network>(request.NetworkId + request.Name);
        var changes = new AuthorRecorder(context);
        return SubmitAsync<RemoveNetworkResponse>(nameof(RemoveNetwork), context, tx =>
        {
            Receipts.WriteOnce(tx, context, () =>
            {
                Network network = ReadNetwork(tx, request.NetworkId, request.Name);
                NetworkCommands.Remove(tx, network);
                changes.Add(tx, network, null);
            });
            return static _ => new RemoveNetworkResponse();
        });
    }

    public override async Task<GetClusterResponse> GetCluster(GetClusterRequest request, ServerCallContext context) =>
        new() { Cluster = Redaction.Cluster(Read<Cluster>(await StateAsync(context), request.ClusterId)) };

    public override async Task<ListClustersResponse> ListClusters(ListClustersRequest request, ServerCallContext context) =>
        new() { Clusters = { Limit(ListFilter.Clusters(await StateAsync(context), request.Filters ?? new()).Select(Redaction.Cluster)) } };

    public override async Task<UpdateClusterResponse> UpdateCluster(UpdateClusterRequest request, ServerCallContext context)
    {
        RequireId<Cluster>(request.ClusterId);
        SpecValidator.Validate(request.Spec);
        KeyRotation rotation = request.Rotation ?? new KeyRotation();

        // Generate the secrets outside the transaction, which may run twice and must use the same values each time.
        byte[]? worker = rotation.WorkerJoinToken ? _issuer.CreateTokenSecret() : null;
        byte[]? manager = rotation.ManagerJoinToken ? _issuer.CreateTokenSecret() : null;
        var unlock = UnlockKey.Create(_issuer);
        Cluster? known = (await StateAsync(context)).Get<Cluster>(request.ClusterId);
        RootCA? root =
            known is not null && known.Meta?.Version?.Index == request.ClusterVersion?.Index
                ? await _roots.ApplyAsync(known, ClusterCommands.KeepSigningKey(known, request.Spec), context.CancellationToken)
                : null;
        return await WriteAsync(
            context,
            tx =>
            {
                Cluster stored = ReadForUpdate<Cluster>(tx, request.ClusterId, request.ClusterVersion);
                if (stored.Meta?.Version?.Index != known?.Meta?.Version?.Index)
                {
                    throw new SwarmException(SwarmErrorCode.Aborted, "the cluster changed during this request. Try again");
                }

                Cluster changed = ClusterCommands.Change(stored, request.Spec, root, worker, manager, tx.Now.ToDateTimeOffset());
                return Update(
                    tx,
                    context,
                    changed.WithUnlockKeys(ClusterKeys.Change(stored, ClusterKeys.IsLocked(changed), rotation.ManagerUnlockKey, unlock))
                );
            },
            static (Cluster o) => new UpdateClusterResponse { Cluster = Redaction.Cluster(o) },
            request.ClusterId
        );
    }

    public override async Task<GetSecretResponse> GetSecret(GetSecretRequest request, ServerCallContext context) =>
        new() { Secret = Redaction.Secret(Read<Secret>(await StateAsync(context), request.SecretId)) };

    public override async Task<ListSecretsResponse> ListSecrets(ListSecretsRequest request, ServerCallContext context) =>
        new() { Secrets = { Limit(ListFilter.Secrets(await StateAsync(context), request.Filters ?? new()).Select(Redaction.Secret)) } };

    public override Task<CreateSecretResponse> CreateSecret(CreateSecretRequest request, ServerCallContext context)
    {
        SpecValidator.Validate(request.Spec);
        return WriteAsync(
            context,
            tx => Create(tx, request.Spec.Annotations.Name, id => new Secret { Id = id, Spec = request.Spec }),
            static (Secret o) => new CreateSecretResponse { Secret = Redaction.Secret(o) }
        );
    }

    public override Task<UpdateSecretResponse> UpdateSecret(UpdateSecretRequest request, ServerCallContext context)
    {
        RequireId<Secret>(request.SecretId);
        SpecRules.SpecPresent.Require(request.Spec is not null, KindOf<Secret>());
        return WriteAsync(
            context,
            tx =>
            {
                Secret stored = ReadForUpdate<Secret>(tx, request.SecretId, request.SecretVersion);

                return Update(tx, context, SecretAndConfigCommands.Update(stored, request.Spec!));
            },
            static (Secret o) => new UpdateSecretResponse { Secret = Redaction.Secret(o) },
            request.SecretId
        );
    }

    public override Task<RemoveSecretResponse> RemoveSecret(RemoveSecretRequest request, ServerCallContext context) =>
        RemoveAsync<Secret, RemoveSecretResponse>(request.SecretId, context, SecretAndConfigCommands.Remove);

    public override async Task<GetConfigResponse> GetConfig(GetConfigRequest request, ServerCallContext context) =>
        new() { Config = Read<Config>(await StateAsync(context), request.ConfigId) };

    public override async Task<ListConfigsResponse> ListConfigs(ListConfigsRequest request, ServerCallContext context) =>
        new() { Configs = { Limit(ListFilter.Configs(await StateAsync(context), request.Filters ?? new())) } };

    public override Task<CreateConfigResponse> CreateConfig(CreateConfigRequest request, ServerCallContext context)
    {
        SpecValidator.Validate(request.Spec);
        return WriteAsync(
            context,
            tx => Create(tx, request.Spec.Annotations.Name, id => new Config { Id = id, Spec = request.Spec }),
            static (Config o) => new CreateConfigResponse { Config = o }
        );
    }

    public override Task<UpdateConfigResponse> UpdateConfig(UpdateConfigRequest request, ServerCallContext context)
    {
        RequireId<Config>(request.ConfigId);
        SpecRules.SpecPresent.Require(request.Spec is not null, KindOf<Config>());
        return WriteAsync(
            context,
            tx =>
                Update(
                    tx,
                    context,
                    SecretAndConfigCommands.Update(ReadForUpdate<Config>(tx, request.ConfigId, request.ConfigVersion), request.Spec!)
                ),
            static (Config o) => new UpdateConfigResponse { Config = o },
            request.ConfigId
        );
    }

    public override Task<RemoveConfigResponse> RemoveConfig(RemoveConfigRequest request, ServerCallContext context) =>
        RemoveAsync<Config, RemoveConfigResponse>(request.ConfigId, context, SecretAndConfigCommands.Remove);

    public override async Task<GetExtensionResponse> GetExtension(GetExtensionRequest request, ServerCallContext context) =>
        new() { Extension = Read<Extension>(await StateAsync(context), request.ExtensionId) };

    public override Task<CreateExtensionResponse> CreateExtension(CreateExtensionRequest request, ServerCallContext context)
    {
        SpecRules.NamePresent.Require(request.Annotations is { Name.Length: > 0 });
        ResourceCommands.RequireNoOwner(request.Annotations);
        return WriteAsync(context, tx => Create(tx, request.Annotations.Name, id => new Extension
                {
                    Id = id,
                    Annotations = request.Annotations,
                    Description = request.Description,
                }), static (Extension o) => new CreateExtensionResponse { Extension = o });
    }

    public override Task<RemoveExtensionResponse> RemoveExtension(RemoveExtensionRequest request, ServerCallContext context) =>
        RemoveAsync<Extension, RemoveExtensionResponse>(request.ExtensionId, context, ResourceCommands.Remove);

    public override async Task<GetResourceResponse> GetResource(GetResourceRequest request, ServerCallContext context) =>
        new() { Resource = Read<Resource>(await StateAsync(context), request.ResourceId) };

    public override async Task<ListResourcesResponse> ListResources(ListResourcesRequest request, ServerCallContext context) =>
        new() { Resources = { Limit(ListFilter.Resources(await StateAsync(context), request.Filters ?? new())) } };

    public override Task<CreateResourceResponse> CreateResource(CreateResourceRequest request, ServerCallContext context)
    {
        SpecRules.NamePresent.Require(request.Annotations is { Name.Length: > 0 });
        return WriteAsync(
            context,
            tx =>
            {
                ResourceCommands.RequireFreeKind(tx, _admission.Kinds, request.Kind);
                ControlRules.ResourceKind.Require(tx.GetByName<Extension>(request.Kind) is not null, request.Kind);
                return Create(tx, request.Annotations.Name, id => new Resource
                {
                    Id = id,
                    Annotations = request.Annotations,
                    Kind = request.Kind,
                    Payload = request.Payload,
                });
            },
            static (Resource o) => new CreateResourceResponse { Resource = o }
        );
    }

    public override Task<UpdateResourceResponse> UpdateResource(UpdateResourceRequest request, ServerCallContext context)
    {
        RequireId<Resource>(request.ResourceId);
        return WriteAsync(
            context,
            tx =>
                Update(
                    tx,
                    context,
                    ResourceCommands.Update(
                        tx,
                        _admission.Kinds,
                        ReadForUpdate<Resource>(tx, request.ResourceId, request.ResourceVersion),
                        request
                    )
                ),
            static (Resource o) => new UpdateResourceResponse { Resource = o },
            request.ResourceId
        );
    }

    public override Task<RemoveResourceResponse> RemoveResource(RemoveResourceRequest request, ServerCallContext context) =>
        RemoveAsync<Resource, RemoveResourceResponse>(request.ResourceId, context, (tx, resource) =>
            ResourceCommands.Remove(tx, _admission.Kinds, resource)
        );

    public override async Task<GetVolumeResponse> GetVolume(GetVolumeRequest request, ServerCallContext context) =>
        new() { Volume = Read<Volume>(await StateAsync(context), request.VolumeId) };

    public override async Task<ListVolumesResponse> ListVolumes(ListVolumesRequest request, ServerCallContext context) =>
        new() { Volumes = { Limit(ListFilter.Volumes(await StateAsync(context), request.Filters ?? new())) } };

    public override Task<CreateVolumeResponse> CreateVolume(CreateVolumeRequest request, ServerCallContext context)
    {
        SpecValidator.Validate(request.Spec);
        return WriteAsync(
            context,
            tx => VolumeCommands.Create(tx, request.Spec),
            static (Volume o) => new CreateVolumeResponse { Volume = o }
        );
    }

    public override Task<UpdateVolumeResponse> UpdateVolume(UpdateVolumeRequest request, ServerCallContext context)
    {
        RequireId<Volume>(request.VolumeId);
        SpecRules.SpecPresent.Require(request.Spec is not null, KindOf<Volume>());
        return WriteAsync(
            context,
            tx =>
                Update(
                    tx,
                    context,
                    VolumeCommands.Update(ReadForUpdate<Volume>(tx, request.VolumeId, request.VolumeVersion), request.Spec!)
                ),
            static (Volume o) => new UpdateVolumeResponse { Volume = o },
            request.VolumeId
        );
    }

    public override Task<RemoveVolumeResponse> RemoveVolume(RemoveVolumeRequest request, ServerCallContext context) =>
        RemoveAsync<Volume, RemoveVolumeResponse>(request.VolumeId, context, (tx, volume) =>
            VolumeCommands.Remove(tx, volume, request.Force)
        );

    private static string Create<T>(IStoreTransaction tx, string name, Func<string, T> create)
        where T : class, IStoreObject
    {
        RequireFreeName<T>(tx, name);
        string id = tx.Ids.NewId();
        tx.Create(create(id));
        return id;
    }

    private string Update<T>(IStoreTransaction tx, ServerCallContext context, T changed)
        where T : class, IStoreObject
    {
        CheckWithFeatures(tx, context, tx.Get<T>(changed.Id)!, changed);
        tx.Update(changed);
        return changed.Id;
    }

    private void CheckWithFeatures(IStoreReader state, ServerCallContext context, IStoreObject stored, IStoreObject? changed)
    {
        foreach (BuiltInFeature feature in _admission.Features)
        {
            feature.CheckRequest(state, context.FindCaller(), stored, changed);
        }
    }

    private Service ReadServiceForUpdate(IStoreReader state, string id, ObjectVersion? version)
    {
        Service stored = Read<Service>(state, id);
        bool isCurrent = version is not null && _admission.Features.Any(f => f.MadeAllChangesSince(state, stored, since: version.Index));
        return isCurrent ? stored : ReadForUpdate<Service>(state, id, version);
    }

    // The write callback returns the object's ID. The response carries the committed object or, if a later command in the same log entry
    // removed it, the object as this command wrote it.
    private Task<TResponse> WriteAsync<T, TResponse>(
        ServerCallContext context,
        Func<IStoreTransaction, string> write,
        Func<T, TResponse> respond,
        string? changedId = null,
        bool isRollback = false,
        [CallerMemberName] string name = ""
    )
        where T : class, IStoreObject
    {
        var changes = new AuthorRecorder(context);
        return SubmitAsync<TResponse>(name, context, tx =>
        {
            StringValue id = Receipts.WriteOnce(tx, context, () =>
            {
                T? before = changedId is null ? null : tx.Get<T>(changedId);
                T after = tx.Get<T>(write(tx))!;
                changes.Add(tx, before, after, isRollback);
                return new StringValue { Value = after.Id };
            });
            T written = Read<T>(tx, id.Value);
            return state => respond(state.Get<T>(written.Id) ?? written);
        });
    }

    private Task<TResponse> RemoveAsync<T, TResponse>(
        string id,
        ServerCallContext context,
        Action<IStoreTransaction, T> remove,
        [CallerMemberName] string name = ""
    )
        where T : class, IStoreObject
        where TResponse : new()
    {
        RequireId<T>(id);
        var changes = new AuthorRecorder(context);
        return SubmitAsync<TResponse>(name, context, tx =>
        {
            Receipts.WriteOnce(tx, context, () =>
            {
                T stored = Read<T>(tx, id);
                CheckWithFeatures(tx, context, stored, changed: null);
                remove(tx, stored);
                changes.Add(tx, stored, null);
            });
            return static _ => new TResponse();
        });
    }

    private Task<T> SubmitAsync<T>(string name, ServerCallContext context, Func<IStoreTransaction, Func<IStoreReader, T>> command) =>
        _writer.SubmitAsync(name, command, context.CancellationToken);

    private Task<StoreView> StateAsync(ServerCallContext context) => _state.ReadAsync(context);

    // Throws after the last item if the response is too large. Sizes are summed here because CalculateSize overflows above 2 GiB.
    private IEnumerable<T> Limit<T>(IEnumerable<T> items)
        where T : IMessage
    {
        long size = 0;
        foreach (T item in items)
        {
            size += 1L + CodedOutputStream.ComputeMessageSize(item);
            yield return item;
        }

        ControlRules.ResponseSize.Require(size <= _options.MaxResponseBytes, size, _options.MaxResponseBytes);
    }

    // Clients update a copy of the stored spec, so unchanged credentials would otherwise be sent to the new image's registry.
    private static ServiceSpec WithoutForeignCredentials(ServiceSpec spec, Service stored)
    {
        if (spec.Task?.Container is not { } container || container.PullOptions is null)
        {
            return spec;
        }

        ContainerSpec? current = stored.Spec.Task?.Container;
        bool areForeign =
            current is not null
            && container.PullOptions.Equals(current.PullOptions)
            && !ImageReference.HaveSameRegistry(container.Image, current.Image);
        return areForeign ? spec.WithTask(spec.Task.WithContainer(container.WithPullOptions(null))) : spec;
    }
}
