// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Provides the operations common to services, nodes, secrets and other cluster objects. Thread-safe.</summary>
/// <typeparam name="T">The object type.</typeparam>
/// <typeparam name="TFilters">The list filter type.</typeparam>
public abstract class ObjectOperations<T, TFilters>
    where T : class, IStoreObject
    where TFilters : class, IDeepCloneable<TFilters>, new()
{
    // Lets a list be split into up to 36^4 partitions, each holding about a millionth of the objects.
    private const int MaxPrefixLength = 4;

    // A shorter string is more likely to be a mistyped name than an ID prefix.
    private const int MinIdPrefixLength = 4;

    private const string IdDigits = "0123456789abcdefghijklmnopqrstuvwxyz";

    private readonly ObjectKind _kind;

    private protected ObjectOperations(ApiCalls calls, ObjectKind kind)
    {
        Calls = calls;
        _kind = kind;
    }

    private protected ApiCalls Calls { get; }

    private protected Control.ControlClient Control => Calls.Control;

    private protected string KindName => _kind.ToString().ToLowerInvariant();

    /// <summary>Gets an object.</summary>
    /// <param name="id">The object ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The object.</returns>
    /// <exception cref="SwarmException">The object does not exist, or the call failed.</exception>
    public virtual Task<T> GetAsync(string id, CancellationToken cancellationToken = default) => SendGetAsync(id, cancellationToken);

    /// <summary>
    /// Finds an object by ID, falling back to its name. Matching an ID prefix requires <see cref="SwarmClient.AcceptIdPrefixes"/>.
    /// </summary>
    /// <param name="reference">An ID or a name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The object.</returns>
    /// <exception cref="SwarmException">No object matches, or the reference is ambiguous.</exception>
    public virtual async Task<T> ResolveAsync(string reference, CancellationToken cancellationToken = default)
    {
        if (reference.Length == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{KindName}: an ID or a name is required");
        }

        if (ObjectNaming.IsId(reference))
        {
            try
            {
                return await SendGetAsync(reference, cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
            {
                // The reference may be a name that happens to look like an ID.
            }
        }

        var named = new TFilters();
        GetLists(named).Names.Add(reference);
        IReadOnlyList<T> found = await ListAsync(named, cancellationToken);
        if (found.Count == 0)
        {
            found = await ListAsync(WithIdPrefix(new TFilters(), reference), cancellationToken);
            bool isPrefixEnough = Calls.AcceptsIdPrefixes && reference.Length >= MinIdPrefixLength;
            found = isPrefixEnough ? found : [.. found.Where(o => o.Id == reference)];
        }

        return found.Count switch
        {
            1 => found[0],
            0 => throw new SwarmException(SwarmErrorCode.NotFound, $"{KindName} {reference} not found"),
            _ => throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"{KindName} {reference} is ambiguous ({found.Count} matches found): use the full ID"
            ),
        };
    }

    /// <summary>Lists objects. A list that is too large for one message is fetched in several requests, partitioned by ID prefix.</summary>
    /// <param name="filters">The filters. Default: all objects.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The objects, in no particular order.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<T>> ListAsync(TFilters? filters = null, CancellationToken cancellationToken = default)
    {
        filters ??= new TFilters();
        try
        {
            return await SendListAsync(filters, cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted && GetLists(filters).IdPrefixes.Count == 0)
        {
            var all = new List<T>();
            await AddPartsAsync(filters, "", all, cancellationToken);
            return all;
        }
    }

    private protected abstract Task<T> SendGetAsync(string id, CancellationToken cancellationToken);

    private protected abstract Task<IReadOnlyList<T>> SendListAsync(TFilters filters, CancellationToken cancellationToken);

    // Every filter type has these fields, but the types share no interface.
    private protected abstract (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(TFilters filters);

    // Performs a read-modify-write on a copy of the spec, retrying on version conflicts.
    private protected Task<T> ChangeAsync<TSpec>(
        string id,
        Func<T, TSpec> getSpec,
        Action<TSpec> change,
        Func<T, TSpec, Task<T>> send,
        CancellationToken cancellationToken
    )
        where TSpec : IDeepCloneable<TSpec>
    {
        ArgumentNullException.ThrowIfNull(change);
        return ApiCalls.ReadModifyWriteAsync(
            () => SendGetAsync(id, cancellationToken),
            stored => getSpec(stored),
            async stored =>
            {
                TSpec spec = getSpec(stored).Clone();
                change(spec);
                return await send(stored, spec);
            }
        );
    }

    private protected IAsyncEnumerable<ObjectChange<T>> WatchByNameAsync(
        string? reference,
        string? namePrefix,
        ObjectWatchOptions? options,
        CancellationToken cancellationToken
    )
    {
        return ObjectWatch.WatchAsync(Calls, FindAsync, options, cancellationToken);

        async Task<WatchScope<T>> FindAsync(CancellationToken cancel)
        {
            string? id = reference is null ? null : (await ResolveAsync(reference, cancel)).Id;
            IReadOnlyList<SelectBy> events;
            if (id is not null)
            {
                events = [new SelectBy { Id = id }];
            }
            else if (namePrefix is { Length: > 0 })
            {
                events = [new SelectBy { NamePrefix = namePrefix }];
            }
            else
            {
                events = [];
            }

            TFilters? filters = id is null ? null : WithIdPrefix(new TFilters(), id);
            return new WatchScope<T>(_kind, events, token => ListAsync(filters, token), namePrefix ?? "");
        }
    }

    private TFilters WithIdPrefix(TFilters filters, string prefix)
    {
        TFilters copy = filters.Clone();
        GetLists(copy).IdPrefixes.Add(prefix);
        return copy;
    }

    private async Task AddPartsAsync(TFilters filters, string prefix, List<T> all, CancellationToken cancellationToken)
    {
        foreach (char digit in IdDigits)
        {
            string part = prefix + digit;
            try
            {
                all.AddRange(await SendListAsync(WithIdPrefix(filters, part), cancellationToken));
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted && part.Length < MaxPrefixLength)
            {
                await AddPartsAsync(filters, part, all, cancellationToken);
            }
        }
    }
}
