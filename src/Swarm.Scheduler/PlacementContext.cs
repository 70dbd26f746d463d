// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>The task that needs a node, and the stored objects that a plugin can read. Not thread-safe.</summary>
/// <remarks>Valid during the call of the plugin. Never modify the task or the objects.</remarks>
public sealed class PlacementContext
{
    private readonly IObjectReader? _objects;

    /// <summary>Creates a context, for example to test a plugin.</summary>
    /// <param name="objects">Reads the stored objects. Null means that there are none.</param>
    public PlacementContext(ClusterTask task, IObjectReader? objects = null)
    {
        ArgumentNullException.ThrowIfNull(task);
        Task = task;
        _objects = objects;
        Requirements = new TaskRequirements(task);
    }

    /// <summary>Gets the task. It represents all tasks of its service version, so do not use its id and its slot.</summary>
    public ClusterTask Task { get; }

    /// <summary>The requirements that the filters of this package check.</summary>
    internal TaskRequirements Requirements { get; }

    internal IEnumerable<Service> Services => _objects?.GetServices() ?? [];

    /// <summary>Gets an equivalent context that hands out copies instead of stored instances.</summary>
    internal PlacementContext Isolated => field ??= new(Task.Clone(), _objects) { IsIsolated = true };

    private bool IsIsolated { get; init; }

    /// <summary>Gets a label of the task's service, as it was when the task was created.</summary>
    /// <param name="name">The name of the label.</param>
    /// <returns>The value. Null if the service does not have the label.</returns>
    public string? GetServiceLabel(string name) =>
        Task.ServiceAnnotations is { } annotations && annotations.Labels.TryGetValue(name, out string? value) ? value : null;

    /// <summary>Gets the stored object with an id.</summary>
    /// <typeparam name="T">The kind of object. A filter that reads it also needs a <see cref="QueueingHint"/> for this kind.</typeparam>
    /// <returns>The object, or null if it does not exist.</returns>
    public T? Get<T>(string id)
        where T : class, IStoreObject => Share(_objects?.Get<T>(id));

    /// <summary>Gets the stored object with a name.</summary>
    /// <typeparam name="T">The kind of object. A filter that reads it also needs a <see cref="QueueingHint"/> for this kind.</typeparam>
    /// <param name="name">The name, in any case.</param>
    /// <returns>The object, or null if it does not exist.</returns>
    public T? GetByName<T>(string name)
        where T : class, IStoreObject => Share(_objects?.GetByName<T>(name));

    internal static T? Copy<T>(T? stored)
        where T : class, IStoreObject => stored is IDeepCloneable<T> message ? message.Clone() : stored;

    private T? Share<T>(T? stored)
        where T : class, IStoreObject => IsIsolated ? Copy(stored) : stored;
}
