// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;

namespace Swarm.Samples.Swarmctl;

/// <summary>Combines log lines into large writes, keeping the order of standard output and standard error.</summary>
/// <param name="run">The command invocation.</param>
internal sealed class LogOutput(Invocation run)
{
    private const int MaxChars = 16 * 1024;

    private readonly StringBuilder _text = new();
    private TextWriter _writer = run.Output;

    /// <summary>Passes messages through, and flushes before every wait so that no line is delayed.</summary>
    /// <exception cref="OperationCanceledException">The output pipe is closed.</exception>
    public async IAsyncEnumerable<LogMessage> FlushWhenIdleAsync(Func<CancellationToken, IAsyncEnumerable<LogMessage>> read)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        await using IAsyncEnumerator<LogMessage> messages = read(stop.Token).GetAsyncEnumerator(stop.Token);
        try
        {
            while (true)
            {
                Task<bool> next = messages.MoveNextAsync().AsTask();
                if (!next.IsCompleted || _text.Length >= MaxChars)
                {
                    await FlushDuringReadAsync(next, stop);
                }

                if (!await next)
                {
                    yield break;
                }

                yield return messages.Current;
            }
        }
        finally
        {
            Flush();
        }
    }

    /// <summary>Buffers text for a writer.</summary>
    public void Write(TextWriter writer, string text)
    {
        if (writer != _writer)
        {
            Flush();
            _writer = writer;
        }

        _text.Append(text);
    }

    /// <summary>Buffers a line for a writer.</summary>
    public void WriteLine(TextWriter writer, string text) => Write(writer, text + writer.NewLine);

    /// <summary>Writes the buffered text.</summary>
    public void Flush()
    {
        if (_text.Length > 0)
        {
            string text = _text.ToString();
            _text.Clear();
            _writer.Write(text);
        }
    }

    private async Task FlushDuringReadAsync(Task<bool> read, CancellationTokenSource stop)
    {
        try
        {
            Flush();
            run.ThrowIfOutputClosed();
        }
        catch
        {
            // The enumerator cannot be disposed while a read is pending.
            await stop.CancelAsync();
            await ((Task)read).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }
}
