// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;

namespace Swarm.Jobs;

/// <summary>Tracks the services running this host's keys. Thread-safe.</summary>
/// <remarks>
/// A key can be reassigned to a host where its old run has failed to stop. The old run must not replace or remove the new one.
/// </remarks>
internal sealed class LocalKeys
{
    private readonly Dictionary<string, (ClaimRun Run, IHostedService Service)> _running = new(StringComparer.Ordinal);

    public IHostedService? Find(string claimId)
    {
        lock (_running)
        {
            return _running.TryGetValue(claimId, out var key) && !key.Run.Cancellation.IsCancellationRequested && key.Run.IsHeld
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
