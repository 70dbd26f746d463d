// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>Starts watches for all kinds of objects.</summary>
internal static class ObjectWatch
{
    /// <summary>Watches objects.</summary>
    /// <param name="calls">Sends the calls.</param>
    /// <param name="find">Finds the objects that the filters name. Called once, when the caller starts to read.</param>
    /// <param name="options">The options. Null for the defaults.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    public static IAsyncEnumerable<ObjectChange<T>> WatchAsync<T>(
        ApiCalls calls,
        Func<CancellationToken, Task<WatchScope<T>>> find,
        ObjectWatchOptions? options,
        CancellationToken cancellationToken
    )
        where T : class, IStoreObject
    {
        options ??= new ObjectWatchOptions();
        options.Validate();
        return RunAsync(calls, find, options, cancellationToken);
    }

    private static async IAsyncEnumerable<ObjectChange<T>> RunAsync<T>(
        ApiCalls calls,
        Func<CancellationToken, Task<WatchScope<T>>> find,
        ObjectWatchOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
        where T : class, IStoreObject
    {
        using var reader = new WatchReader<T>(calls, await find(cancellationToken), options);
        Action? existingReported = options.ExistingReported;
        while (true)
        {
            foreach (ObjectChange<T> change in await reader.ReadAsync(cancellationToken))
            {
                yield return change;
            }

            // The first result of the reader contains the complete list.
            existingReported?.Invoke();
            existingReported = null;
        }
    }
}

/// <summary>The objects that a watch reports.</summary>
/// <param name="Kind">The kind of the objects.</param>
/// <param name="Filters">The filters for the events. An event must match all of them.</param>
/// <param name="ListAsync">Lists the matching objects.</param>
/// <param name="NamePrefix">The first characters of the names. Empty for all names.</param>
internal sealed record WatchScope<T>(
    ObjectKind Kind,
    IReadOnlyList<SelectBy> Filters,
    Func<CancellationToken, Task<IReadOnlyList<T>>> ListAsync,
    string NamePrefix = ""
)
    where T : class, IStoreObject
{
    /// <summary>Gets all kinds of the objects. Default: only <see cref="Kind"/>.</summary>
    public IReadOnlyList<ObjectKind> Kinds { get; init; } = [Kind];

    /// <summary>Gets whether the name of an object matches. The filter for events ignores case, but lists do not.</summary>
    /// <returns>True if the name matches.</returns>
    public bool Contains(T o) => o.Name.StartsWith(NamePrefix, StringComparison.Ordinal);
}
