// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Threading.Channels;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Notices that the machine has got another address than the one that the node has selected, for example from DHCP. An address in the options
/// never changes. Used only in the node's mailbox.
/// </summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="manager">The addresses of the manager part.</param>
/// <param name="changed">Called when the node must select its address again.</param>
internal sealed class AddressWatch(NodeContext context, ManagerAddress manager, Action changed)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // While a cable is unplugged, the first address of the machine can be that of a bridge. The node returns when the cable does.
    private string _former = "";

    /// <summary>Watches until the node stops its parts. An error is logged, and the next check follows.</summary>
    /// <param name="stopping">Cancelled when the node stops its parts. The next start selects the address again.</param>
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
                // The delay also combines the many changes of a machine that starts containers.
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
            // The node stops its parts.
        }
        finally
        {
            endWatch?.Invoke();
        }
    }

    // Returns false if the check must be repeated, also without another change.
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

    // Finds the address that the node would select now. Null if other machines could not reach it.
    private async Task<string?> FindAsync(CancellationToken stopping)
    {
        try
        {
            string? found = await context.Membership.FindAddressAsync(manager, stopping);
            return IPEndPoint.TryParse(found ?? "", out IPEndPoint? parsed) && !IPAddress.IsLoopback(parsed.Address) ? found : null;
        }
        catch (SwarmException)
        {
            // Several peers have the new address until their names have followed.
            return null;
        }
    }
}
