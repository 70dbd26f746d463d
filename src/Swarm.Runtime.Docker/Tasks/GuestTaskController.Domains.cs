// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Guest;

/// <content>Egress by domain. The guest only relays connections from its loopback interface, and the node decides.</content>
internal sealed partial class GuestTaskController : IDomainFilter
{
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromSeconds(1);

    private readonly DomainProxy? _proxy;
    private int _isProxyStarted;

    public IReadOnlyList<EgressRefusal> GetRefusals() => _proxy?.GetRefusals() ?? [];

    public Task EnforceDomainsAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        _proxy?.EnforceAsync(AllowedDomains.Of(task), AllowedDomains.GetVersion(task)).WaitAsync(cancellationToken) ?? Task.CompletedTask;

    private DomainProxy? CreateProxy()
    {
        if (!AllowedDomains.AppliesTo(_task))
        {
            return null;
        }

        var host = new ProxyHost(stop => _services.ClusterRanges.GetAsync(_dependencies, stop), _services.ProxyConnections, _services.Time)
        {
            ConnectToSandboxAsync = TryConnectAsync,
        };
        return new DomainProxy(host);
    }

    private async Task<TaskConnection?> TryConnectAsync(int port, CancellationToken stop)
    {
        try
        {
            return await ConnectAsync(port, stop);
        }
        catch (Exception e) when (e is SwarmException or TaskControllerException)
        {
            return null;
        }
    }

    private void StartProxy()
    {
        if (_proxy is not null && Interlocked.Exchange(ref _isProxyStarted, 1) == 0)
        {
            _ = Task.Run(RunProxyAsync);
        }
    }

    // A compromised guest could otherwise use the network for as long as its container is kept.
    private void CloseProxy() => _ = _proxy?.EnforceAsync(AllowedDomains.Create([]), long.MaxValue);

    private async Task RunProxyAsync()
    {
        await EnforceDomainsAsync(_task);
        try
        {
            await _proxy!.RunAsync(AcceptAsync, _closed.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or TaskControllerException || e == _guest.End)
        {
            // The guest or its controller is gone.
        }
    }

    private async Task<TaskConnection> AcceptAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await _guest.RetryAsync(guest => GuestTunnel.AcceptAsync(guest, stop), limit: null, stop);
            }
            catch (SwarmException e) when (e != _guest.End)
            {
                // The guest may be out of memory or descriptors.
                await Task.Delay(AcceptRetryDelay, _services.Time, stop);
            }
        }
    }
}
