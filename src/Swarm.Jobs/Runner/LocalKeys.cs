// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;

namespace Swarm.Jobs;

/// <summary>The objects that run the keys of this host. Thread-safe.</summary>
/// <remarks>A key that ignores its stop request can return to the same host. So an old run must not replace or remove a new one.</remarks>
internal sealed class LocalKeys
{
    private readonly Dictionary<string, (ClaimRun Run, IHostedService Service)> _running = new(StringComparer.Ordinal);

    public IHostedService? Find(string claimId)
    {
        lock (_running)
        {
            return _running.GetValueOrDefault(claimId) is { Run: { Cancellation.IsCancellationRequested: false, IsHeld: true } } key
                ? key.Service
                : null;
        }
    }

    public void Add(ClaimRun run, IHostedService service)
    {
        lock (_running)
        {
            if (!run.Cancellation.IsCancellationRequested)
            {
                _running[run.Id] = (run, service);
            }
        }
    }

    public void Remove(ClaimRun run)
    {
        lock (_running)
        {
            if (_running.GetValueOrDefault(run.Id).Run == run)
            {
                _running.Remove(run.Id);
            }
        }
    }
}
