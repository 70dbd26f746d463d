// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;

namespace Swarm.Overload.Host;

/// <summary>Reads the knobs that the test writes.</summary>
internal sealed class KnobFile(string path, Recorder recorder)
{
    private readonly TaskCompletionSource _released = new();
    private volatile Knobs _current = new();

    public Knobs Current => _current;

    /// <summary>Gets a task that completes when <see cref="Knobs.AreRequestsReleased"/> is set.</summary>
    public Task RequestsReleased => _released.Task;

    public void Read()
    {
        Knobs knobs = File.Exists(path) ? JsonSerializer.Deserialize<Knobs>(File.ReadAllBytes(path))! : _current;
        if (knobs == _current)
        {
            return;
        }

        _current = knobs;
        if (knobs.AreRequestsReleased)
        {
            _released.TrySetResult();
        }

        recorder.Write(EventKind.Knobs, number: knobs.Version, text: knobs.ToString());
    }
}
