// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Periodically reports a running attempt's latest progress to the leader. Thread-safe.</summary>
internal sealed class AttemptProgress(ClaimRun run, ClaimRunner runner)
{
    // Progress is lost when the leader changes, so resend it periodically even if it is unchanged.
    private const int IntervalsUntilResend = 10;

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
            if (!latest.Equals(sent) || interval % IntervalsUntilResend == 0)
            {
                ClaimCommand command = run.CreateReport().WithProgress(latest);
                try
                {
                    await runner.CallAsync(command, CancellationToken.None);
                    sent = latest;
                }
                catch (SwarmException)
                {
                    // Progress is best-effort. Outages are reported by the lease.
                }
            }

            await Task.Delay(Interval, runner.Mailbox.Time);
        }
    }
}
