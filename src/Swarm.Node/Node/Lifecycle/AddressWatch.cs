// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Threading.Channels;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Detects when the machine's address changes from the one that the node selected, for example through DHCP. Explicitly configured
/// addresses are never changed. Use only on the node's mailbox.
/// </summary>
/// <param name="context">The node context.</param>
/// <param name="manager">The local manager's addresses.</param>
/// <param name="changed">Called when the node must select its address again.</param>
internal sealed class AddressWatch(NodeContext context, ManagerAddress manager, Action changed)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // While a cable is unplugged, the node may fall back to a bridge address. Remember the previous one in order to switch back.
    private string _former = "";

    /// <summary>Watches for changes until canceled. Failed checks are logged and retried.</summary>
    /// <param name="stopping">Canceled when the node stops its components. The address is reselected on the next start.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        bool isLocal =
            !context.Membership.SelectsAddresses
            && IPEndPoint.TryParse(context.Addresses.Listen, out IPEndPoint? listen)
            && IPAddress.IsLoopback(listen.Address);
        if (!string.IsNullOrEmpty(context.Configured.Addresses.Advertise) || isLocal)
        {
            return;
        }

        Channel<bool> changes = Channel.CreateBounded<bool>(1);
        Action? endWatch = context.Dependencies.Network.WatchAddresses(() => changes.Writer.TryWrite(true));
        try
        {
            while (true)
            {
                // The delay also coalesces the bursts of changes caused by starting containers.
                await Task.Delay(Interval, context.Time, stopping);
                changes.Reader.TryRead(out _);
                if (await CheckAsync(stopping) && endWatch is not null)
                {
                    await changes.Reader.WaitToReadAsync(stopping);
                }
            }
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The node is stopping its components.
        }
        finally
        {
            endWatch?.Invoke();
        }
    }

    // Returns false if the check must run again even without another address change.
    private async Task<bool> CheckAsync(CancellationToken stopping)
    {
        try
        {
            string selected = context.Membership.GetSelectedAddress(manager);
            bool isLost = IsLost(selected);
            bool isFormerBack = _former.Length > 0 && !IsLost(_former);
            if (selected.Length == 0 || !(isLost || isFormerBack))
            {
                return true;
            }

            string? found = await FindAsync(stopping);
            if (found is not null && found != selected && !stopping.IsCancellationRequested && (isLost || found == _former))
            {
                _former = found == _former ? "" : selected;
                changed();
            }
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            HostingLog.AddressNotChecked(context.Logger, e.Message);
        }

        return false;
    }

    private bool IsLost(string address) =>
        IPEndPoint.TryParse(address, out IPEndPoint? parsed) && !context.Dependencies.Network.HasAddress(parsed.Address);

    // Returns the address that the node would select now, or null if other machines could not reach it.
    private async Task<string?> FindAsync(CancellationToken stopping)
    {
        try
        {
            string? found = await context.Membership.FindAddressAsync(manager, stopping);
            return IPEndPoint.TryParse(found ?? "", out IPEndPoint? parsed) && !IPAddress.IsLoopback(parsed.Address) ? found : null;
        }
        catch (SwarmException)
        {
            // Several peer entries may match the new address until DNS catches up.
            return null;
        }
    }
}
