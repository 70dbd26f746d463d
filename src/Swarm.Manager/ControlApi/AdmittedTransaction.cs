// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Swarm.Store.Internal;
using static Swarm.Manager.RequestedObjects;

namespace Swarm.Manager;

/// <summary>
/// The transaction that application code sees. Each write runs the same code as the corresponding control API call, or is rejected.
/// </summary>
/// <remarks>Except for a feature's own resources, everything is cloned first, because the caller may keep modifying its objects.</remarks>
internal sealed partial class AdmittedTransaction(IStoreTransaction tx, ServiceAdmission admission, ManagerFeature? owner = null)
    : IStoreTransaction,
        IIdGenerator
{
    // IDs become file names on nodes, and the managers reserve some for internal records, so callers cannot choose them.
    private HashSet<string>? _unusedIds;
    private HashSet<string>? _writtenServices;

    public IIdGenerator Ids => this;

    /// <summary>
    /// Gets whether this transaction updated a service whose spec was already set earlier in the same log entry. Spec versions are entry
    /// indexes, so tasks created in between would look up to date. A controller, which runs after the orchestrators, must retry in the next
    /// entry.
    /// </summary>
    public bool ReusesSpecVersion { get; private set; }

    // Created on demand, because a feature's writes to its own kinds need neither set.
    private HashSet<string> UnusedIds => _unusedIds ??= new(StringComparer.Ordinal);

    private HashSet<string> WrittenServices => _writtenServices ??= new(StringComparer.Ordinal);

    public string NewId()
    {
        string id = tx.Ids.NewId();
        UnusedIds.Add(id);
        return id;
    }

    public void Create<T>(T o)
        where T : class, IStoreObject
    {
        ArgumentNullException.ThrowIfNull(o);
        if (TryCreateOwned(o))
        {
            return;
        }

        ControlRules.WriteId.Require(UnusedIds.Remove(o.Id), o.Id, NounOf(o));
        switch (o)
        {
            case Service service:
                RequireNoOtherFields(o, new Service { Id = o.Id, Spec = service.Spec });
                SpecValidator.Validate(service.Spec);
                admission.Write(tx, new SpecRequest(SpecCause.Create, new Service(), service.Spec.Clone()) { NewId = o.Id });
                WrittenServices.Add(o.Id);
                break;
            case Network network:
                RequireNoOtherFields(o, new Network { Id = o.Id, Spec = network.Spec });
                SpecValidator.Validate(network.Spec);
                NetworkCommands.Create(tx, network.Spec.Clone(), o.Id);
                break;
            case Volume volume:
                RequireNoOtherFields(o, new Volume { Id = o.Id, Spec = volume.Spec });
                SpecValidator.Validate(volume.Spec);
                VolumeCommands.Create(tx, volume.Spec.Clone(), o.Id);
                break;
            case Secret secret:
                RequireNoOtherFields(o, new Secret { Id = o.Id, Spec = secret.Spec });
                SpecValidator.Validate(secret.Spec);
                CreateNamed(secret.Clone());
                break;
            case Config config:
                RequireNoOtherFields(o, new Config { Id = o.Id, Spec = config.Spec });
                SpecValidator.Validate(config.Spec);
                CreateNamed(config.Clone());
                break;
            case Extension extension:
                ResourceCommands.RequireFreeKind(tx, admission.Kinds, o.Name);
                ResourceCommands.RequireNoOwner(extension.Annotations);
                CreateNamed(extension.Clone());
                break;
            case Resource resource:
                ResourceCommands.RequireFreeKind(tx, admission.Kinds, resource.Kind);
                ControlRules.ResourceKind.Require(tx.GetByName<Extension>(resource.Kind) is not null, resource.Kind);
                CreateNamed(resource.Clone());
                break;
            case ClusterTask task when owner is not null && TaskSettings.IsStandalone(task):
                CreateStandalone(task);
                break;
            default:
                throw Unsupported("create", o);
        }
    }

    public void Restore<T>(T o)
        where T : class, IStoreObject => throw ControlRules.WriteUnsupported.Rejection("restore", NounOf(o), "call Create instead");

    public void Update<T>(T o)
        where T : class, IStoreObject
    {
        ArgumentNullException.ThrowIfNull(o);
        if (TryUpdateOwned(o))
        {
            return;
        }

        switch (o)
        {
            case Service service:
                UpdateSpec(service, static s => s.Spec, static (s, spec) => s.WithSpec(spec), UpdateService);
                break;
            case Node node:
                UpdateSpec(node, static n => n.Spec, static (n, spec) => n.WithSpec(spec), UpdateNode);
                break;
            case Secret secret:
                UpdateSpec(secret, static s => s.Spec, static (s, spec) => s.WithSpec(spec), UpdateSecret);
                break;
            case Config config:
                UpdateSpec(config, static c => c.Spec, static (c, spec) => c.WithSpec(spec), UpdateConfig);
                break;
            case Volume volume:
                UpdateSpec(volume, static v => v.Spec, static (v, spec) => v.WithSpec(spec), UpdateVolume);
                break;
            case Resource resource:
                UpdateResource(ReadCurrent(resource), resource.Clone());
                break;
            case ClusterTask task when owner is not null && TaskSettings.IsStandalone(task):
                UpdateStandalone(task);
                break;
            default:
                throw Unsupported("update", o);
        }
    }

    public void Remove<T>(string id)
        where T : class, IStoreObject
    {
        if (typeof(T) == typeof(Resource) && OwnsStored(id))
        {
            tx.Remove<T>(id);
            return;
        }

        T stored = Read<T>(tx, id);
        CheckWithFeatures(stored, changed: null);
        switch (stored)
        {
            case Service or ClusterTask:
                tx.Remove<T>(id);
                break;
            case Network network:
                NetworkCommands.Remove(tx, network);
                break;
            case Secret secret:
                SecretAndConfigCommands.Remove(tx, secret);
                break;
            case Config config:
                SecretAndConfigCommands.Remove(tx, config);
                break;
            case Volume volume:
                VolumeCommands.Remove(tx, volume, force: false);
                break;
            case Extension extension:
                ResourceCommands.RequireFreeKind(tx, admission.Kinds, stored.Name);
                ResourceCommands.Remove(tx, extension);
                break;
            case Resource resource:
                ResourceCommands.Remove(tx, admission.Kinds, resource);
                break;
            default:
                throw Unsupported("remove", stored);
        }
    }

    private static string NounOf(IStoreObject o) => o is Extension ? "resource kind" : ObjectKinds.Noun(o.Kind);

    private static SwarmException Unsupported(string verb, IStoreObject o)
    {
        string advice = o switch
        {
            ClusterTask => "change its service instead",
            Node or Cluster => "this can involve certificates and keys, so use SwarmClient instead",
            _ => "remove it and create a new one instead",
        };
        return ControlRules.WriteUnsupported.Rejection(verb, NounOf(o), advice);
    }

    private static void RequireNoOtherFields(IStoreObject requested, IStoreObject allowed) =>
        ControlRules.WriteManagedField.Require(requested.WithMeta(allowed.Meta).Equals(allowed), NounOf(requested), requested.Name);

    private void CreateNamed<T>(T o)
        where T : class, IStoreObject
    {
        SpecRules.NamePresent.Require(o.Name.Length > 0);
        RequireFreeName<T>(tx, o.Name);
        tx.Create(o);
    }

    private T ReadCurrent<T>(T requested)
        where T : class, IStoreObject
    {
        T stored = ReadForUpdate<T>(tx, requested.Id, requested.Meta?.Version);

        // Writes within one log entry share a version, so detect a stale object by comparing Meta references.
        ControlRules.ObjectSequence.Require(stored.Meta?.Version?.Index != tx.EntryIndex || ReferenceEquals(stored.Meta, requested.Meta));
        return stored;
    }

    private void UpdateSpec<T, TSpec>(T requested, Func<T, TSpec?> getSpec, Func<T, TSpec, T> withSpec, Action<T, TSpec> update)
        where T : class, IStoreObject
        where TSpec : class, Google.Protobuf.IDeepCloneable<TSpec>
    {
        T stored = ReadCurrent(requested);
        TSpec spec = getSpec(requested) ?? throw SpecRules.SpecPresent.Rejection(NounOf(stored));
        RequireNoOtherFields(requested, withSpec(stored, spec));
        ControlRules.WriteInPlace.Require(!ReferenceEquals(spec, getSpec(stored)), NounOf(stored), stored.Name);

        // Rewriting an equal spec would wake the controller again, and overwrite a service's rollback target.
        if (!spec.Equals(getSpec(stored)))
        {
            update(stored, spec.Clone());
        }
    }

    private void UpdateService(Service stored, ServiceSpec spec)
    {
        SpecValidator.Validate(spec);
        admission.Write(tx, new SpecRequest(SpecCause.Update, stored, spec));
        ReusesSpecVersion |= WrittenServices.Add(stored.Id) && stored.SpecVersion?.Index == tx.EntryIndex;
    }

    private void UpdateNode(Node stored, NodeSpec spec)
    {
        SpecValidator.Validate(spec);
        NodeCommands.CheckRole(tx, stored, spec.DesiredRole, admission.Managers.Members);
        Replace(stored, NodeCommands.ApplySpec(tx, stored, spec));
    }

    private void UpdateSecret(Secret stored, SecretSpec spec) => Replace(stored, SecretAndConfigCommands.Update(stored, spec));

    private void UpdateConfig(Config stored, ConfigSpec spec) => Replace(stored, SecretAndConfigCommands.Update(stored, spec));

    private void UpdateVolume(Volume stored, VolumeSpec spec) => Replace(stored, VolumeCommands.Update(stored, spec));

    private void UpdateResource(Resource stored, Resource requested)
    {
        RequireNoOtherFields(requested, stored.WithAnnotations(requested.Annotations).WithPayload(requested.Payload));
        var request = new UpdateResourceRequest { Annotations = requested.Annotations, Payload = requested.Payload };
        Replace(stored, ResourceCommands.Update(tx, admission.Kinds, stored, request));
    }

    private void Replace(IStoreObject stored, IStoreObject changed)
    {
        CheckWithFeatures(stored, changed);
        tx.Update(changed);
    }

    private void CheckWithFeatures(IStoreObject stored, IStoreObject? changed)
    {
        foreach (BuiltInFeature feature in admission.Features)
        {
            feature.CheckRequest(tx, caller: null, stored, changed);
        }
    }
}
