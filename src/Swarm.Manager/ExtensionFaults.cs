// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Tracks which extensions are failing on this manager, for the log and the health check. Thread-safe.</summary>
internal sealed class ExtensionFaults(ILogger logger)
{
    public static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    private const int MaxMessageLength = 500;

    private ImmutableSortedDictionary<string, string> _problems = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Gets one line for each failing extension.</summary>
    public IReadOnlyList<string> Problems => [.. Volatile.Read(ref _problems).Values];

    /// <summary>Gets the backoff after a number of consecutive failures: 1 second after the first, doubling up to 1 minute.</summary>
    public static TimeSpan GetRetryDelay(int failures) => ExponentialBackoff.GetDelay(TimeSpan.FromSeconds(1), MaxRetryDelay, failures);

    /// <summary>Names an exception and its root cause, because wrappers often say only "see the inner exception".</summary>
    public static string Describe(Exception error)
    {
        Exception root = error;
        while (root is not SwarmException && root.InnerException is { } inner)
        {
            root = inner;
        }

        string outer = $"{error.GetType().Name}: {ReadMessage(error)}";
        return root == error ? outer : $"{outer} ({root.GetType().Name}: {ReadMessage(root)})";
    }

    /// <summary>Logs a failure, and degrades health until <see cref="Clear"/> is called.</summary>
    /// <param name="extension">The kind and name, such as <c>controller 'night'</c>. Only its latest failure is kept.</param>
    /// <param name="retryDelay">The time until the next attempt.</param>
    /// <param name="subject">The object that was being processed, such as <c>service web</c>, or null.</param>
    public void Report(string extension, Exception error, TimeSpan retryDelay, string? subject = null)
    {
        string cause = $"{(subject is null ? "" : subject + ": ")}{Describe(error)}";
        cause = UntrustedText.Sanitize(UntrustedText.Truncate(cause, MaxMessageLength));
        ImmutableInterlocked.Update(ref _problems, problems => problems.SetItem(extension, $"{extension} is failing: {cause}"));
        ManagerLog.ExtensionFailed(logger, extension, GoDuration.Describe(retryDelay), cause, error);
    }

    /// <summary>Sets an extension's line in the health check, without logging it.</summary>
    public void Set(string extension, string problem) => ImmutableInterlocked.Update(ref _problems, all => all.SetItem(extension, problem));

    /// <summary>Removes an extension's failure, if any, because it recovered or this manager no longer runs it.</summary>
    public void Clear(string extension) => ImmutableInterlocked.Update(ref _problems, static (all, key) => all.Remove(key), extension);

    // Message is virtual, so it can run application code that throws.
    private static string ReadMessage(Exception error)
    {
        try
        {
            return error.Message;
        }
        catch (Exception e)
        {
            return $"its Message threw {e.GetType().Name}";
        }
    }
}
