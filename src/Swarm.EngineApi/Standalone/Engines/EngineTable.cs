// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.Scheduler;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>
/// The engines of the cluster and their containers. Finds containers, keeps their names unique, and selects engines. Deterministic. Not
/// thread-safe.
/// </summary>
/// <param name="placer">Selects engines. It must be empty.</param>
internal sealed class EngineTable(ContainerPlacer placer)
{
    private readonly SortedDictionary<string, KnownEngine> _engines = new(StringComparer.Ordinal);
    private readonly HashSet<string> _reservedNames = new(StringComparer.Ordinal);

    /// <summary>Gets the known engines, ordered by name.</summary>
    public IEnumerable<KnownEngine> Engines => _engines.Values.OrderBy(static e => e.Details.Name, StringComparer.Ordinal);

    public IEnumerable<FoundContainer> Containers =>
        Engines.SelectMany(static engine => engine.Containers.Values.Select(container => Create(engine, container)));

    /// <summary>Adds an engine that is connected now, or updates it.</summary>
    /// <param name="address">The address of the engine.</param>
    /// <param name="details">What the engine reports about itself.</param>
    /// <param name="containers">All containers of the engine.</param>
    /// <returns>The reason why the engine cannot be part of the cluster. Null if it can.</returns>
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
                ? $"it has the same id as the engine at {other.Address}. If it is another machine, remove /var/lib/docker/engine-id there"
                : $"it has the same name as the engine at {other.Address}: {details.Name}. Change the host name of one machine";
        }

        // Another engine can have started at the address.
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

    /// <summary>Marks the engine at an address as gone. Its containers stay known.</summary>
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

    /// <summary>Finds containers by a reference of a client, in this order: id, name, start of the id.</summary>
    /// <param name="reference">The reference. It can start with the name of the engine, as in <c>node-1/web</c>.</param>
    /// <returns>The containers. Several containers if the reference is ambiguous.</returns>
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

    /// <summary>
    /// Reserves a name for a container that will be created or renamed. The reservation ends with <see cref="ReleaseName"/>.
    /// </summary>
    /// <param name="owner">The container that has the name. Null if another request has reserved it.</param>
    /// <returns>False if the name is in use.</returns>
    public bool TryReserveName(string name, out FoundContainer? owner)
    {
        owner = Containers.FirstOrDefault(c => c.Container.Name == name);
        return owner is null && _reservedNames.Add(name);
    }

    /// <summary>Ends the reservation of a name.</summary>
    public void ReleaseName(string name) => _reservedNames.Remove(name);

    /// <summary>Finds the engines that meet a condition about their labels and properties.</summary>
    public EngineCondition FindByConstraint(PlacementExpression constraint) =>
        new(
            $"constraint {constraint}",
            constraint.IsPreference,
            SelectEngines(engine => constraint.Matches(engine.Details.GetValues(constraint.Key)))
        );

    /// <summary>
    /// Finds the engines that meet a condition about their containers. With the key <c>container</c>, the values are names and ids. Each
    /// other key is the name of a label.
    /// </summary>
    public EngineCondition FindByAffinity(PlacementExpression affinity) =>
        new(
            $"affinity {affinity}",
            affinity.IsPreference,
            SelectEngines(engine => affinity.Matches(engine.Containers.Values.SelectMany(c => GetValues(c, affinity.Key))))
        );

    /// <summary>Selects an engine for a new container, and reserves the resources of the container there.</summary>
    /// <param name="container">The description of the container. Its id identifies the reservation.</param>
    /// <param name="conditions">The conditions of the container.</param>
    /// <returns>The address of the engine, and the things that placement plugins selected for the container.</returns>
    /// <exception cref="EngineApiException">No engine is suitable. The text contains the reasons.</exception>
    public (string Address, IReadOnlyList<GenericResource> Reservations) Place(
        ClusterTask container,
        IReadOnlyList<EngineCondition> conditions,
        DateTimeOffset now
    )
    {
        PlacementDecision decision = placer.Place(container, conditions, now);
        return (_engines[decision.NodeId].Address, decision.Reservations);
    }

    /// <summary>Ends the reservation of resources for a new container.</summary>
    public void ReleaseResources(string reservation) => placer.RemoveContainer(reservation);

    /// <summary>Gets the resources that the containers of an engine reserve.</summary>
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
/// <param name="address">The address from the options.</param>
/// <param name="details">What the engine reported about itself last.</param>
internal sealed class KnownEngine(string address, EngineDetails details)
{
    /// <summary>Gets the address from the options.</summary>
    public string Address => address;

    /// <summary>Gets or sets what the engine reported about itself last.</summary>
    public EngineDetails Details { get; set; } = details;

    /// <summary>Gets or sets whether the engine responds.</summary>
    public bool IsReady { get; set; }

    /// <summary>Gets the containers by id. They stay known while the engine is gone.</summary>
    public SortedDictionary<string, ContainerRecord> Containers { get; } = new(StringComparer.Ordinal);
}
