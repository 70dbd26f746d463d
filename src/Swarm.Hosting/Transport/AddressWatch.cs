// SPDX-License-Identifier: Apache-2.0
using System.Net;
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

    private string Selected =>
        context.Configured.Advertise.Length > 0 ? ""
        : context.Peers is not null ? context.Options.Advertise
        : context.Options.Advertise.Length == 0 ? manager.Selected
        : "";

    /// <summary>Starts to watch.</summary>
    /// <param name="stopping">Cancelled when the node stops its parts.</param>
    public async void Start(CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                await Task.Delay(Interval, context.Time, stopping);
                string selected = Selected;
                if (
                    (IsLost(selected) || (_former.Length > 0 && !IsLost(_former)))
                    && await FindOtherAsync(selected, stopping) is { } found
                    && (IsLost(selected) || found == _former)
                )
                {
                    _former = found == _former ? "" : selected;
                    changed();
                }
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The next start selects the address again.
        }
    }

    private bool IsLost(string address) =>
        IPEndPoint.TryParse(address, out IPEndPoint? parsed) && !context.Dependencies.Network.HasAddress(parsed.Address);

    private async Task<string?> FindOtherAsync(string selected, CancellationToken stopping)
    {
        try
        {
            string? found = context.Peers is null
                ? NodeAddresses.GetOfferedAddress("", manager.Listen)
                : (await context.Dependencies.Peers!.FindOwnAsync(context.Configured, stopping))?.Advertise;
            return
                selected.Length > 0
                && found != selected
                && IPEndPoint.TryParse(found ?? "", out IPEndPoint? parsed)
                && !IPAddress.IsLoopback(parsed.Address)
                ? found
                : null;
        }
        catch (SwarmException)
        {
            // Several peers have the new address until their names have followed.
            return null;
        }
    }
}
