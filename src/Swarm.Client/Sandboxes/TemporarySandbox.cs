// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A sandbox that is removed when you dispose it. If your process crashes first, its lifetime applies as usual.</summary>
public class TemporarySandbox : Sandbox, IAsyncDisposable
{
    private readonly SandboxSession? _session;

    /// <inheritdoc cref="Sandbox()"/>
    protected TemporarySandbox() { }

    internal TemporarySandbox(SwarmClient client, SandboxSession session)
        : base(client, session) => _session = session;

    /// <summary>Removes the sandbox. This doesn't throw if the cluster is unreachable, and waits at most five seconds.</summary>
    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_session is not null)
        {
            await _session.BestEffortAsync(_session.RemoveAsync);
        }
    }
}
