// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>
/// Formats an exception and its inner exceptions within the cluster's size limits. May run application code. Thread-safe.
/// </summary>
internal class ExceptionText
{
    private const int MaxExceptions = 10;
    private const int MaxInSummary = 4;
    private const string Arrow = " ---> ";

    private static readonly string[] LibraryFrames = ["   at Swarm.Jobs.", "   at Swarm.Hosting.", "   at Swarm.Core.", "--- "];

    public static ExceptionText Default { get; } = new();

    /// <summary>Gets a one-line summary of the types and messages, ending with the root cause (usually the innermost exception).</summary>
    public static string Summarize(Exception error)
    {
        List<Exception> all = Flatten(error);

        // Stop at a timeout. Its inner exceptions show what was interrupted, not the cause.
        int timeout = all.FindIndex(static e => e is TimeoutException or OperationCanceledException);
        all = timeout < 0 || error is AggregateException ? all : all[..(timeout + 1)];
        all = error is AggregateException { InnerExceptions.Count: > 1 } ? [.. all.Take(MaxInSummary)] : all;
        return Join(Arrow, [.. all.Take(1), .. all.Skip(1).TakeLast(MaxInSummary - 1)], ClaimLimits.MaxErrorLength, static e =>
            $"{e.GetType().Name}: {GetMessage(e)}"
        );
    }

    /// <summary>Gets the type and message of each exception, one per line.</summary>
    public static string GetMessages(Exception error) =>
        Join('\n' + Arrow, Flatten(error), ClaimLimits.MaxMessagesLength, static e => $"{e.GetType()}: {GetMessage(e)}");

    /// <summary>
    /// Gets the types and stack traces. Messages are omitted so that failures at the same location produce the same string.
    /// </summary>
    public string GetStackTraces(Exception error) =>
        Join('\n' + Arrow, Flatten(error), ClaimLimits.MaxStackTraceLength, e => $"{e.GetType()}\n{GetFrames(e)}".TrimEnd());

    /// <summary>Gets the stack frames. Simulations override this because the frames depend on the JIT compiler.</summary>
    protected virtual string? GetFrames(Exception error)
    {
        // Trim our frames below the handler. They never vary and would crowd out the inner exceptions.
        string[] lines = (error.StackTrace ?? "").Split('\n');
        int last = Array.FindLastIndex(lines, static line =>
            !Array.Exists(LibraryFrames, own => line.StartsWith(own, StringComparison.Ordinal))
        );
        return string.Join('\n', last < 0 ? lines : lines[..(last + 1)]);
    }

    // AggregateException.Message repeats the inner exceptions' messages.
    private static string GetMessage(Exception error)
    {
        int count = error is AggregateException aggregate ? aggregate.InnerExceptions.Count : 0;
        return count > 0 ? $"{count} inner {(count == 1 ? "exception" : "exceptions")}" : error.Message;
    }

    // Depth-first. A chain that is too long is cut down to its first exceptions and the innermost one.
    private static List<Exception> Flatten(Exception error)
    {
        var all = new List<Exception>();
        var next = new Stack<Exception>([error]);
        while (all.Count < MaxExceptions && next.TryPop(out Exception? current))
        {
            all.Add(all.Count == MaxExceptions - 1 ? current.GetBaseException() : current);
            if (current is AggregateException many)
            {
                many.InnerExceptions.Take(MaxExceptions).Reverse().ToList().ForEach(next.Push);
            }
            else if (current.InnerException is { } cause)
            {
                next.Push(cause);
            }
        }

        return all;
    }

    // Splits the length budget evenly, giving what short strings don't use to the longer ones.
    private static string Join(string separator, List<Exception> errors, int maxLength, Func<Exception, string> describe)
    {
        string[] texts = [.. errors.Select(describe)];
        int room = maxLength - (separator.Length * (texts.Length - 1));
        int left = texts.Length;
        foreach (int i in Enumerable.Range(0, texts.Length).OrderBy(i => texts[i].Length).ToList())
        {
            texts[i] = UntrustedText.Truncate(texts[i], room / left--).ReplaceLineEndings("\n");
            room -= texts[i].Length;
        }

        return string.Join(separator, texts);
    }
}
