// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;

namespace Swarm.Overload.Host;

/// <summary>Writes this host's event file without using the thread pool. Thread-safe.</summary>
internal sealed class Recorder(int host, string path) : IDisposable
{
    // Unbuffered, so that SIGKILL loses no events.
    private readonly FileStream _file = new(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
    private readonly Lock _writing = new();
    private readonly ConcurrentDictionary<(string Resource, long FencingToken), CancellationToken> _uncancelled = new();

    public int Host => host;

    public void Dispose() => _file.Dispose();

    public bool IsHolding(string resource) => _uncancelled.Keys.Any(hold => hold.Resource == resource);

    public void Write(EventKind kind, string name = "", long number = 0, long value = 0, string text = "") =>
        Write(new LabEvent(LabEvent.Now, host, kind, name, number, value, text));

    /// <summary>Runs work, and records when it starts, is canceled and finishes.</summary>
    public async Task HoldAsync(Hold hold, Func<Task> work, CancellationToken token)
    {
        // Take the timestamp before checking the token, so that a pause cannot make an early start look late.
        var start = new LabEvent(LabEvent.Now, host, EventKind.Start, hold.Resource, hold.FencingToken, hold.Value, hold.Group);
        bool isCancelled = token.IsCancellationRequested;
        Write(start);
        if (isCancelled)
        {
            Write(start with { Kind = EventKind.Cancel });
        }

        _uncancelled[(hold.Resource, hold.FencingToken)] = token;
        using CancellationTokenRegistration registration = token.Register(() => RecordCancellation(hold.Resource, hold.FencingToken));
        EventKind end = EventKind.Abort;
        try
        {
            await work();
            end = EventKind.Succeed;
        }
        finally
        {
            Write(end, hold.Resource, hold.FencingToken);
            _uncancelled.TryRemove((hold.Resource, hold.FencingToken), out _);
        }
    }

    /// <summary>Records tokens that are canceled, but whose callbacks are still waiting for a thread.</summary>
    public void FindCancellations()
    {
        foreach (((string resource, long fencingToken), CancellationToken token) in _uncancelled)
        {
            if (token.IsCancellationRequested)
            {
                RecordCancellation(resource, fencingToken);
            }
        }
    }

    private void RecordCancellation(string resource, long fencingToken)
    {
        if (_uncancelled.TryRemove((resource, fencingToken), out _))
        {
            Write(EventKind.Cancel, resource, fencingToken);
        }
    }

    private void Write(LabEvent labEvent)
    {
        byte[] line = Encoding.UTF8.GetBytes(labEvent.ToLine());
        lock (_writing)
        {
            _file.Write(line);
        }
    }

    /// <summary>The fields of the <see cref="EventKind.Start"/> event.</summary>
    internal sealed record Hold(string Resource, long FencingToken, long Value = 0, string Group = "");
}
