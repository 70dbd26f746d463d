// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Overload.Host;

namespace Swarm.EndToEnd.Tests.Overload;

/// <summary>Reads event files while the hosts are still writing them.</summary>
internal sealed class EventReader(IReadOnlyList<string> paths)
{
    private readonly long[] _offsets = new long[paths.Count];
    private readonly List<LabEvent> _early = [];

    /// <summary>Reads the new events up to the time of this call.</summary>
    public List<LabEvent> ReadNew()
    {
        // The files are read sequentially, so without this cutoff the result could include an effect but not its cause.
        double limit = LabEvent.Now;
        for (int i = 0; i < paths.Count; i++)
        {
            _early.AddRange(ReadLines(i).Select(LabEvent.Parse));
        }

        List<LabEvent> events = _early.FindAll(e => e.Time <= limit);
        _early.RemoveAll(e => e.Time <= limit);
        return events;
    }

    private string[] ReadLines(int index)
    {
        using var file = new FileStream(paths[index], FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite);
        byte[] bytes = new byte[file.Length - _offsets[index]];
        file.Position = _offsets[index];
        file.ReadExactly(bytes);
        int complete = Array.LastIndexOf(bytes, (byte)'\n') + 1;
        _offsets[index] += complete;
        return Encoding.UTF8.GetString(bytes, 0, complete).Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
