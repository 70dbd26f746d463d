// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// An HTTP/2 connection's slot in the listener's handshake queue. Disposing it admits the next connection. Thread-safe.
/// </summary>
/// <remarks>
/// A stalled client loses its slot after about 50 ms, so that it cannot block the queue. A slow server must not free slots that way, or it
/// would admit handshakes faster than it completes them. So the time is counted in steps that each pass through the thread pool's queue,
/// and a pause or backlog of any length counts as one step.
/// </remarks>
internal sealed class HandshakeSlot : IDisposable
{
    private const int Steps = 5;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private Action? _release;

    public HandshakeSlot(Action release, TimeProvider time)
    {
        _release = release;
        _ = ExpireAsync(time);
    }

    public void Dispose() => Interlocked.Exchange(ref _release, null)?.Invoke();

    private async Task ExpireAsync(TimeProvider time)
    {
        for (int i = 0; i < Steps && Volatile.Read(ref _release) is not null; i++)
        {
            await Task.Delay(Step, time);
            await Task.Yield();
        }

        Dispose();
    }
}
