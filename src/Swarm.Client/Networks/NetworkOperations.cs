// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListNetworksRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Manages networks. Thread-safe.</summary>
public class NetworkOperations : ObjectOperations<Network, Filters>
{
    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected NetworkOperations()
        : this(TestDoubles.Calls) { }

    internal NetworkOperations(ApiCalls calls)
        : base(calls, ObjectKind.Network) { }

    /// <summary>Creates a network.</summary>
    /// <param name="spec">The network spec, for example from <see cref="Swarm.Core.NetworkBuilder.Overlay"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The network may still be created.</param>
    /// <returns>The created network.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The spec is not valid, the name is already in use, or the call failed.</exception>
    public virtual async Task<Network> CreateAsync(NetworkSpec spec, CancellationToken cancellationToken = default) =>
        (
            await CallAsync(Control.CreateNetworkAsync(new CreateNetworkRequest { Spec = spec }, cancellationToken: cancellationToken))
        ).Network;

    /// <summary>Removes a network.</summary>
    /// <param name="id">The network ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the network has been removed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The network does not exist or is in use, or the call failed.</exception>
    public virtual Task RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        CallAsync(Control.RemoveNetworkAsync(new RemoveNetworkRequest { NetworkId = id }, cancellationToken: cancellationToken));

    /// <summary>Watches networks. Resumes after a disconnect or leader change without missing or duplicating changes.</summary>
    /// <param name="network">The ID or name of the network to watch, or null for all networks.</param>
    /// <param name="namePrefix">An optional name prefix to filter by.</param>
    /// <param name="options">The watch options. By default, existing networks are reported first.</param>
    /// <param name="cancellationToken">Stops the watch.</param>
    /// <returns>A stream of changes that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The network does not exist, or the managers were unreachable for too long.</exception>
    public virtual IAsyncEnumerable<ObjectChange<Network>> WatchAsync(
        string? network = null,
        string? namePrefix = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => WatchByNameAsync(network, namePrefix, options, cancellationToken);

    private protected override async Task<Network> SendGetAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(Control.GetNetworkAsync(new() { NetworkId = id }, cancellationToken: cancellationToken))).Network;

    private protected override async Task<IReadOnlyList<Network>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListNetworksAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Networks;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);
}
