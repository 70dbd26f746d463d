// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Samples.Swarmctl;

/// <summary>Shows on a terminal how much data was sent. Elsewhere, it prints nothing.</summary>
/// <param name="cli">The environment of the run.</param>
internal sealed class SentBytes(Cli cli) : IProgress<long>, IDisposable
{
    // Goes to the start of the line and clears it.
    private const string Clear = "\r\u001b[K";

    private string _shown = "";

    /// <inheritdoc/>
    public void Report(long value)
    {
        string text = Human.Bytes(value);
        if (cli.IsLive && text != _shown)
        {
            _shown = text;
            cli.Output.Write($"{Clear}Sent {text}");
        }
    }

    /// <summary>Clears the line.</summary>
    public void Dispose()
    {
        if (_shown.Length > 0)
        {
            _shown = "";
            cli.Output.Write(Clear);
        }
    }
}
