// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Sends the last progress of an attempt to the leader, until the attempt ends. Thread-safe.</summary>
internal sealed class AttemptProgress(ClaimRun run, ClaimRunner runner)
{
    // A new leader does not have the progress, so an unchanged one is sent again after some intervals.
    private const int IntervalsUntilRepeat = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private Claim.Types.Progress? _latest;

    public void Set(double fraction, string text)
    {
        var progress = new Claim.Types.Progress
        {
            Fraction = double.IsNaN(fraction) ? 0 : Math.Clamp(fraction, 0, 1),
            Text = text[..Math.Min(text.Length, ClaimLimits.MaxKeyLength)],
        };
        if (Interlocked.Exchange(ref _latest, progress) is null)
        {
            runner.Mailbox.Post(SendAllAsync);
        }
    }

    private async Task SendAllAsync()
    {
        Claim.Types.Progress? sent = null;
        for (int interval = 0; run.Stage != RunStage.Ended && run.IsHeld; interval++)
        {
            Claim.Types.Progress latest = Volatile.Read(ref _latest)!;
            if (!latest.Equals(sent) || interval % IntervalsUntilRepeat == 0)
            {
                ClaimCommand command = run.CreateReport().WithProgress(latest);
                try
                {
                    await runner.CallAsync(command, CancellationToken.None);
                    sent = latest;
                }
                catch (SwarmException)
                {
                    // The progress is only a hint. The lease reports an outage.
                }
            }

            await Task.Delay(Interval, runner.Mailbox.Time);
        }
    }
}
