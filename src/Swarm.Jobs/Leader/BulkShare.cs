// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

/// <summary>Limits large calls while jobs are finishing. The caller resends the rest. Not thread-safe.</summary>
/// <remarks>
/// A job's slot is free only once its report is stored. Behind full calls, each slot would finish one job per thousand that are added.
/// </remarks>
internal sealed class BulkShare(TimeProvider time)
{
    private const int MinShare = 100;

    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(100);

    private long? _lastReport;
    private int _reports;

    /// <summary>Gets how many of a call's commands to run: about two for each job that has finished since the last large call.</summary>
    public int Admit(ClaimCommands call)
    {
        int reports = call.Commands.Count(static command => command.ActionCase is Action.Succeeded or Action.Failed);
        if (reports > 0)
        {
            _reports = Math.Min(_reports + reports, ClaimLimits.MaxBatch);
            _lastReport = time.GetTimestamp();
        }

        if (reports > 0 || call.Commands.Count <= MinShare || _lastReport is not { } last || time.GetElapsedTime(last) > Window)
        {
            return ClaimLimits.MaxBatch;
        }

        int share = Math.Clamp(2 * _reports, MinShare, ClaimLimits.MaxBatch);
        _reports = 0;
        return share;
    }
}
