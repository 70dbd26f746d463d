// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Runtime.Docker.Guest;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>A container that runs only the guest, for one request. Whoever connects to it also stops it.</summary>
internal sealed class IdleGuest(DockerServices services, string id) : IGuestContainer
{
    /// <summary>Creates a client. After its last connection, the guest exits by itself once the lease has passed.</summary>
    public static GuestClient CreateClient(DockerServices services, string id, TimeSpan lease, bool isJustStarted) =>
        new(new IdleGuest(services, id), () => lease, services.Options, services.Time) { MayHaveStopped = !isJustStarted };

    // Attaching to a stopped container would wait for its next start.
    public async Task<IGuestStreams> AttachAsync(bool isReturning, CancellationToken cancellationToken) =>
        await services.InspectAsync(id, cancellationToken) is { State.Running: true }
            ? await GuestStreams.AttachAsync(services.Access, id, isReturning, cancellationToken)
            : throw new SwarmException(SwarmErrorCode.Aborted, "the container stopped while its files were in use. Try again");

    public Task<Exception> WaitAsync(CancellationToken cancellationToken) =>
        new TaskCompletionSource<Exception>().Task.WaitAsync(cancellationToken);

    public Task KillAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
