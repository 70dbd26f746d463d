// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;

namespace Load.NetworkingLoad;

/// <summary>1,000 services with 10 backends each.</summary>
internal static class IpvsTable
{
    private const int Services = 1000;
    private const int Backends = 10;

    public static void Measure(int rounds)
    {
        using var table = new Fresh();
        table.Renew();
        IpvsBatch batch = table.Ipvs.CreateBatch();
        var script = new StringBuilder();
        for (uint service = 1; service <= Services; service++)
        {
            var key = IpvsServiceKey.ByMark(service);
            batch.Add(new IpvsService(key));
            script.Append($"-A -f {service} -s rr\n");
            for (int backend = 0; backend < Backends; backend++)
            {
                var address = new IPAddress([10, 1, (byte)(service >> 4), (byte)((service & 15) * 16 + backend)]);
                batch.Add(key, new IpvsDestination(address, 0));
                script.Append($"-a -f {service} -r {address}:0 -m -w 1\n");
            }
        }

        Clock.Time("1,000 services x 10 backends into IPVS, one batch", rounds, () => table.Ipvs.Apply(batch), table.Renew);
        Clock.Time("  ipvsadm -R", Math.Min(rounds, 2), () => table.Run("ipvsadm", "-R", script.ToString()), table.Renew);
        Clock.Time("  ipvsadm -Ln", rounds, () => table.Run("ipvsadm", "-Ln"));
        var one = new IpvsDestination(IPAddress.Parse("10.9.9.9"), 0);
        var first = IpvsServiceKey.ByMark(1);
        Clock.Time("one backend added to the table", rounds * 20, () => table.Ipvs.Add(first, one), () => Forget(table.Ipvs, first, one));
        Clock.Time("  ipvsadm -a", rounds, () => table.Run("ipvsadm", "-a -f 1 -r 10.9.9.9:0 -m"), () => Forget(table.Ipvs, first, one));
        MeasureHost(rounds).GetAwaiter().GetResult();
    }

    // Measures the same table applied as desired state, including virtual IPs and marks.
    private static async Task MeasureHost(int rounds)
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        await using HostNetworking networking = host.Run(static () =>
            new HostNetworking(new HostNetworkingOptions { DrainTime = TimeSpan.Zero })
        );
        OverlayService[] services =
        [
            .. Enumerable
                .Range(1, Services)
                .Select(static s => new OverlayService(
                    $"s{s}",
                    [new IPAddress([10, 0, (byte)(s >> 8), (byte)s])],
                    [
                        .. Enumerable
                            .Range(0, Backends)
                            .Select(b => new OverlayBackend(
                                $"s{s}.{b}",
                                [new IPAddress([10, 1, (byte)(s >> 4), (byte)((s & 15) * 16 + b)])]
                            )),
                    ]
                )),
        ];
        var network = new OverlayNetwork("big", 4097, [IPNetwork.Parse("10.0.0.0/8")], [IPAddress.Parse("10.255.0.1")])
        {
            Services = services,
        };
        var desired = new HostNetworks(IPAddress.Loopback, [network]) { Owner = "load" };
        Clock.Time(
            "the same as a desired state, into an empty kernel, and verified",
            Math.Min(rounds, 3),
            () => Check(networking.Apply(desired)),
            () => networking.Clear(desired)
        );
        Clock.Time("reconcile with nothing to do: everything read and compared", rounds, () => Check(networking.Repair()));
        bool isMore = false;
        Clock.Time("one backend added or removed in the desired state", rounds * 20, () =>
        {
            isMore = !isMore;
            var more = new OverlayBackend("more", [IPAddress.Parse("10.200.0.1")]);
            OverlayService changed = services[500] with { Backends = isMore ? [.. services[500].Backends, more] : services[500].Backends };
            Check(
                networking.Apply(
                    desired with
                    {
                        Networks = [network with { Services = [.. services[..500], changed, .. services[501..]] }],
                    }
                )
            );
        });
        networking.Clear(desired);
    }

    private static void Check(NetworkingReport report)
    {
        if (!report.IsComplete)
        {
            throw new IOException(report.Failures[0].Message);
        }
    }

    private static void Forget(IpvsClient ipvs, IpvsServiceKey service, IpvsDestination destination)
    {
        if (ipvs.GetDestinations(service).Any(d => d.Destination.Address.Equals(destination.Address)))
        {
            ipvs.Remove(service, destination);
        }
    }

    // A namespace that has never had services. The kernel keeps removed backends for two minutes and scans them all whenever a backend is
    // added, which would skew the results.
    private sealed class Fresh : IDisposable
    {
        private NetworkNamespace? _namespace;

        public IpvsClient Ipvs { get; private set; } = null!;

        public void Renew()
        {
            Dispose();
            _namespace = NetworkNamespace.Create();
            Ipvs = _namespace.Run(static () =>
            {
                using var links = new LinkClient();
                links.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
                return new IpvsClient();
            });
        }

        public void Run(string program, string arguments, string input = "") => _namespace!.Run(() => Clock.Run(program, arguments, input));

        public void Dispose()
        {
            Ipvs?.Dispose();
            _namespace?.Dispose();
        }
    }
}
