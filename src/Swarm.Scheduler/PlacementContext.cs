// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Gives a plugin access to the task being placed and to stored objects. This type is not thread-safe.</summary>
/// <remarks>Valid only for the duration of the plugin call. Do not modify the task or the objects.</remarks>
public sealed class PlacementContext
{
    private readonly IObjectReader? _objects;

    /// <summary>Creates a context, for example to test a plugin.</summary>
    /// <param name="objects">The reader for stored objects, or null if there are none.</param>
    public PlacementContext(ClusterTask task, IObjectReader? objects = null)
    {
        ArgumentNullException.ThrowIfNull(task);
        Task = task;
        _objects = objects;
        Requirements = new TaskRequirements(task);
    }

    /// <summary>Gets the task. It stands in for every task of its service version, so do not rely on its ID or slot.</summary>
    public ClusterTask Task { get; }

    /// <summary>Gets the requirements checked by the built-in filters.</summary>
    internal TaskRequirements Requirements { get; }

    internal IEnumerable<Service> Services => _objects?.GetServices() ?? [];

    /// <summary>Gets an equivalent context that hands out copies instead of stored instances.</summary>
    internal PlacementContext Isolated => field ??= new(Task.Clone(), _objects) { IsIsolated = true };

    private bool IsIsolated { get; init; }

    /// <summary>Gets a service label as of the time the task was created.</summary>
    /// <param name="name">The name of the label.</param>
    /// <returns>The value, or null if the label is not set.</returns>
    public string? GetServiceLabel(string name) =>
        Task.ServiceAnnotations is { } annotations && annotations.Labels.TryGetValue(name, out string? value) ? value : null;

    /// <summary>Gets a stored object by ID.</summary>
    /// <typeparam name="T">The object type. A filter that reads this type also needs a <see cref="QueueingHint"/> for it.</typeparam>
    /// <returns>The object, or null if it does not exist.</returns>
    public T? Get<T>(string id)
        where T : class, IStoreObject => Share(_objects?.Get<T>(id));

    /// <summary>Gets a stored object by name.</summary>
    /// <typeparam name="T">The object type. A filter that reads this type also needs a <see cref="QueueingHint"/> for it.</typeparam>
    /// <param name="name">The case-insensitive name.</param>
    /// <returns>The object, or null if it does not exist.</returns>
    public T? GetByName<T>(string name)
        where T : class, IStoreObject => Share(_objects?.GetByName<T>(name));

    internal static T? Copy<T>(T? stored)
        where T : class, IStoreObject => stored is IDeepCloneable<T> message ? message.Clone() : stored;

    private T? Share<T>(T? stored)
        where T : class, IStoreObject => IsIsolated ? Copy(stored) : stored;
}
