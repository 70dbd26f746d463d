// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>Sends a new <see cref="FileIndex"/> while its files are visited.</summary>
internal sealed class IndexWriter
{
    // File times advance once per scheduler tick, which is at most 10 ms. Some file systems have only whole seconds.
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CoarseTick = TimeSpan.FromSeconds(1) + Tick;

    private readonly ChannelOutput _output;
    private readonly TimeSpan _clockOffset = TimeProvider.System.GetUtcNow() - DateTimeOffset.UnixEpoch - EventLoop.Now;
    private TimeSpan _settledAt;

    public IndexWriter(Channel channel, FileSetSpec set)
    {
        _output = new ChannelOutput(channel, FrameKind.Index);
        _output.Write(BitConverter.GetBytes(FileIndex.GetMagic(set)));
    }

    public bool IsReady => _output.IsReady;

    /// <summary>Adds a file, and returns its key.</summary>
    public long Add(in SetItem item)
    {
        long key = FileIndex.GetKey(item);
        _output.Write(BitConverter.GetBytes(key));

        double changedAt = item.Status.ChangedSeconds + (item.Status.ChangedNanoseconds / 1e9) - _clockOffset.TotalSeconds;
        double settledAt = changedAt + (item.Status.ChangedNanoseconds == 0 ? CoarseTick : Tick).TotalSeconds;
        if (settledAt > _settledAt.TotalSeconds && changedAt < (EventLoop.Now + CoarseTick).TotalSeconds)
        {
            _settledAt = TimeSpan.FromSeconds(settledAt);
        }

        return key;
    }

    /// <summary>Sends the rest, and waits until any further write would give its file another time.</summary>
    public IEnumerable<Pause> Complete()
    {
        _output.Flush();
        while (!_output.IsReady || !EventLoop.IsDue(_settledAt))
        {
            yield return default;
        }
    }
}
