// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>
/// Reconnects members after their addresses change. Updating the addresses in the log takes a leader, so a member that is out of touch
/// contacts every address it knows. The handshake tells whoever answers where this member is now. Addresses are only hints: a stale or
/// swapped entry can't redirect messages, because each member reports its own id and address.
/// </summary>
public partial class RaftGroup
{
    private const int RoundsBetweenAnnouncements = 5;

    private async Task AnnounceAddressAsync(CancellationToken stop)
    {
        // An old address may never answer, so each one is contacted independently, with one call in flight at most.
        var calls = new Dictionary<string, Task<MemberReport?>>();
        try
        {
            await _started.Task.InContext().WaitAsync(stop);
            for (long round = 0; Failure is null && !Machine.Addresses.IsRemoved(Id); round++)
            {
                var targets = new HashSet<string>(GetPeers().Peers);
                foreach ((string address, Task<MemberReport?> call) in calls.Where(static c => c.Value.IsCompleted).ToArray())
                {
                    calls.Remove(address);
                    if (await call is { } report && report.Record.History == _start!.Record.History)
                    {
                        // The other member's log may have newer addresses.
                        targets.UnionWith(report.Members.Where(m => m.Id != Id && m.Address.Length > 0).Select(static m => m.Address));
                    }
                }

                // If the options disagree with the log, this may be the only member that knows where another one went.
                if (Leader == 0 || (round % RoundsBetweenAnnouncements == 0 && Options.Members.Except(Members).Any()))
                {
                    targets.ExceptWith(calls.Keys);
                    foreach (string address in targets)
                    {
                        calls.Add(address, RequestReportAsync(address, new byte[] { Ask }, stop));
                    }
                }

                if (Leader != 0)
                {
                    _ = PublishAddressAsync();
                }

                await Task.Delay(PollInterval, Time, stop);
            }
        }
        catch (Exception e) when (stop.IsCancellationRequested || e is RaftException)
        {
            // The member is stopping, or has already reported that it failed to start.
        }
        catch (Exception e)
        {
            GroupLog.AddressNotPublished(_logger, Name, e);
        }
    }
}
