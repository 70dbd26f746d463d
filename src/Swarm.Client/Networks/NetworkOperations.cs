// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListNetworksRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and changes networks. Thread-safe.</summary>
public class NetworkOperations : ObjectOperations<Network, Filters>
{
    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected NetworkOperations()
        : this(TestDoubles.Calls) { }

    internal NetworkOperations(ApiCalls calls)
        : base(calls, ObjectKind.Network) { }

    /// <summary>Creates a network.</summary>
    /// <param name="spec">The spec of the network, for example from <see cref="Swarm.Core.NetworkBuilder.Overlay"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The network can still be created.</param>
    /// <returns>The network as stored.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The spec is not valid, the name is already in use, or the call failed.</exception>
    public virtual async Task<Network> CreateAsync(NetworkSpec spec, CancellationToken cancellationToken = default) =>
        (
            await CallAsync(Control.CreateNetworkAsync(new CreateNetworkRequest { Spec = spec }, cancellationToken: cancellationToken))
        ).Network;

    /// <summary>Removes a network.</summary>
    /// <param name="id">The id of the network.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the network is removed.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The network does not exist or is in use, or the call failed.</exception>
    public virtual Task RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        CallAsync(Control.RemoveNetworkAsync(new RemoveNetworkRequest { NetworkId = id }, cancellationToken: cancellationToken));

    /// <summary>
    /// Watches networks. Continues after a lost connection and after a change of the leader, without a missing or repeated change.
    /// </summary>
    /// <param name="network">The id or name of the only network to watch. Default: all networks.</param>
    /// <param name="namePrefix">The first characters of the names. Default: all names.</param>
    /// <param name="options">The options. Default: all default values, which first report all existing networks.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The changes. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The network does not exist, or no manager was reachable for too long.</exception>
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
