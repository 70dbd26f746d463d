// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>Starts a watch for any object kind.</summary>
internal static class ObjectWatch
{
    /// <summary>Watches objects.</summary>
    /// <param name="calls">Sends the calls.</param>
    /// <param name="find">Resolves the filters to a watch scope. Called once, when enumeration starts.</param>
    /// <param name="options">The watch options, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the watch.</param>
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
        foreach (ObjectChange<T> existing in await calls.StartWatchAsync(() => reader.ReadAsync(cancellationToken), cancellationToken))
        {
            yield return existing;
        }

        options.ExistingReported?.Invoke();
        while (true)
        {
            foreach (ObjectChange<T> change in await reader.ReadAsync(cancellationToken))
            {
                yield return change;
            }
        }
    }
}

/// <summary>The objects that a watch reports.</summary>
/// <param name="Kind">The object kind.</param>
/// <param name="Filters">The event filters, all of which must match.</param>
/// <param name="ListAsync">Lists the matching objects.</param>
/// <param name="NamePrefix">The name prefix, or an empty string to match all names.</param>
internal sealed record WatchScope<T>(
    ObjectKind Kind,
    IReadOnlyList<SelectBy> Filters,
    Func<CancellationToken, Task<IReadOnlyList<T>>> ListAsync,
    string NamePrefix = ""
)
    where T : class, IStoreObject
{
    /// <summary>Gets the object kinds to watch. Default: only <see cref="Kind"/>.</summary>
    public IReadOnlyList<ObjectKind> Kinds { get; init; } = [Kind];

    /// <summary>
    /// Checks an object's name against the prefix. This check is case-sensitive, like list filters but unlike event filters.
    /// </summary>
    /// <returns>True if the name matches.</returns>
    public bool Contains(T o) => o.Name.StartsWith(NamePrefix, StringComparison.Ordinal);
}
