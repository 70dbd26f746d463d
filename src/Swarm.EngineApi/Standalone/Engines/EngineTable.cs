// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.Scheduler;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>
/// Tracks the cluster's engines and containers for lookup, name reservation and placement. This class is deterministic and not thread-safe.
/// </summary>
/// <param name="placer">The placer used to select engines. Must be empty.</param>
internal sealed class EngineTable(ContainerPlacer placer)
{
    private readonly SortedDictionary<string, KnownEngine> _engines = new(StringComparer.Ordinal);
    private readonly HashSet<string> _reservedNames = new(StringComparer.Ordinal);

    /// <summary>Gets the known engines, ordered by name.</summary>
    public IEnumerable<KnownEngine> Engines => _engines.Values.OrderBy(static e => e.Details.Name, StringComparer.Ordinal);

    public IEnumerable<FoundContainer> Containers =>
        Engines.SelectMany(static engine => engine.Containers.Values.Select(container => Create(engine, container)));

    /// <summary>Adds or updates an engine that has just connected.</summary>
    /// <param name="address">The address of the engine.</param>
    /// <param name="details">The details reported by the engine.</param>
    /// <param name="containers">All containers on the engine.</param>
    /// <returns>The reason the engine was rejected, or null if it was accepted.</returns>
    public string? Connect(string address, EngineDetails details, IEnumerable<ContainerRecord> containers, DateTimeOffset now)
    {
        if (details.Id.Length == 0 || details.Name.Length == 0)
        {
            return "the server at this address is not a Docker Engine";
        }

        KnownEngine? other = _engines.Values.FirstOrDefault(e =>
            e.Address != address && (e.Details.Id == details.Id || e.Details.Name == details.Name)
        );
        if (other is not null)
        {
            return other.Details.Id == details.Id
                ? $"it has the same ID as the engine at {other.Address}. If it is a different machine, remove "
                    + "/var/lib/docker/engine-id there"
                : $"it has the same name as the engine at {other.Address}: {details.Name}. Change the hostname of one of the machines";
        }

        // A different engine may have taken over this address.
        string[] formerIds = _engines.Where(e => e.Value.Address == address && e.Key != details.Id).Select(static e => e.Key).ToArray();
        foreach (string former in formerIds)
        {
            Remove(former);
        }

        if (!_engines.TryGetValue(details.Id, out KnownEngine? engine))
        {
            engine = new KnownEngine(address, details);
            _engines.Add(details.Id, engine);
        }

        engine.Details = details;
        engine.IsReady = true;
        placer.SetEngine(details, isReady: true);
        ContainerRecord[] all = [.. containers];
        foreach (string removed in engine.Containers.Keys.Except(all.Select(static c => c.Id)).ToArray())
        {
            RemoveContainer(details.Id, removed);
        }

        foreach (ContainerRecord container in all)
        {
            SetContainer(details.Id, container, now);
        }

        return null;
    }

    /// <summary>Marks the engine at an address as down, keeping its container records.</summary>
    public void Disconnect(string address)
    {
        foreach (KnownEngine engine in _engines.Values.Where(e => e.Address == address && e.IsReady))
        {
            engine.IsReady = false;
            placer.SetEngine(engine.Details, isReady: false);
        }
    }

    /// <summary>Adds or updates a container.</summary>
    public void SetContainer(string engineId, ContainerRecord container, DateTimeOffset now)
    {
        if (_engines.TryGetValue(engineId, out KnownEngine? engine))
        {
            engine.Containers[container.Id] = container;
            placer.SetContainer(engineId, container, now);
        }
    }

    public void RemoveContainer(string engineId, string containerId)
    {
        if (_engines.TryGetValue(engineId, out KnownEngine? engine) && engine.Containers.Remove(containerId))
        {
            placer.RemoveContainer(containerId);
        }
    }

    /// <summary>Finds containers by ID, name or ID prefix, in that order.</summary>
    /// <param name="reference">The reference, optionally prefixed with an engine name, as in <c>node-1/web</c>.</param>
    /// <returns>The matching containers. More than one means that the reference is ambiguous.</returns>
    public IReadOnlyList<FoundContainer> Find(string reference)
    {
        int end = reference.IndexOf('/', StringComparison.Ordinal);
        string name = reference[(end + 1)..];
        FoundContainer[] candidates = [.. Containers.Where(c => end < 0 || c.Engine.Name == reference[..end])];
        if (name.Length == 0)
        {
            return [];
        }

        if (Array.FindAll(candidates, c => c.Container.Id == name) is { Length: > 0 } byId)
        {
            return byId;
        }

        if (Array.FindAll(candidates, c => c.Container.Name == name) is { Length: > 0 } byName)
        {
            return byName;
        }

        return Array.FindAll(candidates, c => c.Container.Id.StartsWith(name, StringComparison.Ordinal));
    }

    /// <summary>Reserves a name for a container being created or renamed, until <see cref="ReleaseName"/> is called.</summary>
    /// <param name="owner">The container using the name, or null if the name is free or only reserved.</param>
    /// <returns>False if the name is in use.</returns>
    public bool TryReserveName(string name, out FoundContainer? owner)
    {
        owner = Containers.FirstOrDefault(c => c.Container.Name == name);
        return owner is null && _reservedNames.Add(name);
    }

    /// <summary>Releases a reserved name.</summary>
    public void ReleaseName(string name) => _reservedNames.Remove(name);

    /// <summary>Finds the engines whose labels or properties satisfy a constraint.</summary>
    public EngineCondition FindByConstraint(PlacementExpression constraint) =>
        new(
            $"constraint {constraint}",
            constraint.IsPreference,
            SelectEngines(engine => constraint.Matches(engine.Details.GetValues(constraint.Key)))
        );

    /// <summary>
    /// Finds the engines whose containers satisfy an affinity. The <c>container</c> key matches names and IDs; any other key is a label
    /// name.
    /// </summary>
    public EngineCondition FindByAffinity(PlacementExpression affinity) =>
        new(
            $"affinity {affinity}",
            affinity.IsPreference,
            SelectEngines(engine => affinity.Matches(engine.Containers.Values.SelectMany(c => GetValues(c, affinity.Key))))
        );

    /// <summary>Selects an engine for a new container and reserves resources on it.</summary>
    /// <param name="container">The task that represents the container. Its ID identifies the reservation.</param>
    /// <param name="conditions">The placement conditions.</param>
    /// <returns>The engine's address and any reservations made by placement plugins.</returns>
    /// <exception cref="EngineApiException">No engine is suitable. The message explains why.</exception>
    public (string Address, IReadOnlyList<GenericResource> Reservations) Place(
        ClusterTask container,
        IReadOnlyList<EngineCondition> conditions,
        DateTimeOffset now
    )
    {
        PlacementDecision decision = placer.Place(container, conditions, now);
        return (_engines[decision.NodeId].Address, decision.Reservations);
    }

    /// <summary>Releases the resources reserved for a new container.</summary>
    public void ReleaseResources(string reservation) => placer.RemoveContainer(reservation);

    /// <summary>Gets the resources reserved by an engine's containers.</summary>
    public (long NanoCpus, long MemoryBytes) GetReserved(string engineId) => placer.GetReserved(engineId);

    private static string[] GetValues(ContainerRecord container, string key)
    {
        if (key == "container")
        {
            return [container.Name, container.Id];
        }

        return container.Labels.TryGetValue(key, out string? label) ? [label] : [];
    }

    private static FoundContainer Create(KnownEngine engine, ContainerRecord container) =>
        new(engine.Address, engine.Details, engine.IsReady, container);

    private HashSet<string> SelectEngines(Func<KnownEngine, bool> isSuitable) =>
        [.. _engines.Where(e => isSuitable(e.Value)).Select(static e => e.Key)];

    private void Remove(string engineId)
    {
        foreach (string container in _engines[engineId].Containers.Keys.ToArray())
        {
            RemoveContainer(engineId, container);
        }

        _engines.Remove(engineId);
        placer.RemoveEngine(engineId);
    }
}

/// <summary>An engine that has responded at least once, and its containers.</summary>
/// <param name="address">The configured address.</param>
/// <param name="details">The engine's last reported details.</param>
internal sealed class KnownEngine(string address, EngineDetails details)
{
    /// <summary>Gets the configured address.</summary>
    public string Address => address;

    /// <summary>Gets or sets the engine's last reported details.</summary>
    public EngineDetails Details { get; set; } = details;

    /// <summary>Gets or sets whether the engine is responding.</summary>
    public bool IsReady { get; set; }

    /// <summary>Gets the containers by ID. Records are kept while the engine is down.</summary>
    public SortedDictionary<string, ContainerRecord> Containers { get; } = new(StringComparer.Ordinal);
}
