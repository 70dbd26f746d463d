// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>Shows how far a copy has come on standard error: as a bar in a terminal, and otherwise as occasional lines.</summary>
internal sealed class DataProgressBar(Cli cli) : IProgress<DataProgress>, IDisposable
{
    private const int Width = 24;

    // Carriage return, then the ANSI erase-line sequence.
    private const string EraseLine = "\r\u001b[K";

    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(10);

    private DataStep? _step;
    private DateTimeOffset _shownAt;

    /// <inheritdoc/>
    public void Report(DataProgress value)
    {
        string bytes = value switch
        {
            { TotalBytes: { } total } => $" {Human.Bytes(value.DoneBytes)} of {Human.Bytes(total)}",
            { DoneBytes: > 0 } => $" {Human.Bytes(value.DoneBytes)}",
            _ => "",
        };
        DateTimeOffset now = cli.Time.GetUtcNow();
        if (cli.IsLive)
        {
            int filled = (int)Math.Clamp(Width * value.DoneBytes / Math.Max(value.TotalBytes ?? 1, 1), 0, Width);
            string bar = value.TotalBytes is null ? "" : $" [{new string('=', filled), -Width}]";
            cli.Error.Write($"{EraseLine}{value.Step}{bar}{bytes}");
        }
        else if (value.Step != _step || now - _shownAt >= LineInterval)
        {
            cli.Error.WriteLine($"{value.Step}{bytes}");
            _shownAt = now;
        }

        _step = value.Step;
    }

    /// <summary>Erases the bar, so that a line can be printed. The next report draws it again.</summary>
    public void Clear()
    {
        if (cli.IsLive && _step is not null)
        {
            cli.Error.Write(EraseLine);
        }

        _step = null;
    }

    /// <inheritdoc/>
    public void Dispose() => Clear();
}
