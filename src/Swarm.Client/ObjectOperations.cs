// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>The operations that are the same for all kinds of objects, such as services, nodes and secrets. Thread-safe.</summary>
/// <typeparam name="T">The type of the objects.</typeparam>
/// <typeparam name="TFilters">The type of the filters for lists.</typeparam>
public abstract class ObjectOperations<T, TFilters>
    where T : class, IStoreObject
    where TFilters : class, IDeepCloneable<TFilters>, new()
{
    // With this length, a list has up to 36^4 parts. Each part contains about a millionth of all objects.
    private const int MaxPrefixLength = 4;

    // Shorter texts are more likely a wrong name than the beginning of an id.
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
    /// <param name="id">The id of the object.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The object.</returns>
    /// <exception cref="SwarmException">The object does not exist, or the call failed.</exception>
    public virtual Task<T> GetAsync(string id, CancellationToken cancellationToken = default) => SendGetAsync(id, cancellationToken);

    /// <summary>Finds an object by its ID, or else by its name. ID prefixes need <see cref="SwarmClient.AcceptIdPrefixes"/>.</summary>
    /// <param name="reference">An ID or a name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The object.</returns>
    /// <exception cref="SwarmException">No object matches, or more than one.</exception>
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
                // The text can also be a name that has the form of an id.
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
                $"{KindName} {reference} is ambiguous ({found.Count} matches found): use the complete id"
            ),
        };
    }

    /// <summary>Lists objects. If the list is too large for one message, requests it in parts, by the first characters of the ids.</summary>
    /// <param name="filters">The filters. Default: all objects.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The objects, in any order.</returns>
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

    // All filters have these fields, but no common interface.
    private protected abstract (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(TFilters filters);

    // Reads the object, changes a copy of its spec, and sends it with the version of the object. Repeats this after a conflict.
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
