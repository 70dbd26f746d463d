// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Jobs;

/// <summary>Logs each problem once, even if it flaps or its message changes. Not thread-safe.</summary>
internal sealed class WorkProblemLog(ILogger logger)
{
    private static readonly TimeSpan SuppressionWindow = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, DateTimeOffset> _lastSeen = new(StringComparer.Ordinal);

    public void Report(List<(string Key, string Text)> problems, DateTimeOffset now)
    {
        foreach ((string key, DateTimeOffset seen) in _lastSeen)
        {
            if (now - seen >= SuppressionWindow)
            {
                _lastSeen.Remove(key);
            }
        }

        foreach ((string key, string text) in problems)
        {
            if (!_lastSeen.ContainsKey(key))
            {
                ClaimLog.WorkProblem(logger, text);
            }

            _lastSeen[key] = now;
        }
    }
}
