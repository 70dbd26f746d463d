// SPDX-License-Identifier: Apache-2.0
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Networking.Ipsec;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Ipsec;

/// <summary>Tests a VXLAN network between two hosts, encrypted by the kernel.</summary>
public sealed class VxlanEncryptionTests
{
    private static readonly VxlanKey[] Keys =
    [
        .. Enumerable.Range(1, 3).Select(static k => new VxlanKey((uint)k, Enumerable.Repeat((byte)k, 16).ToArray())),
    ];

    [Theory]
    [Level(TestLevel.Smoke)]
    [InlineData(false)]
    [InlineData(true)]
    public void EncryptedNetwork_IsEspOnTheWire_AndNothingElse(bool isV6)
    {
        using var hosts = new TunnelHosts(isV6);
        using Socket here = hosts.Udp(0);
        using Socket there = hosts.Udp(1);
        using PacketRecorder wire = hosts.Listen();
        byte[] largest = new byte[hosts.Mtu - 28];
        Exchange(here, there, largest);
        Assert.Equal(2, wire.Read().Count(static p => p == PacketRecorder.Udp));

        for (int host = 0; host < 2; host++)
        {
            hosts.Filter(host);
            hosts.Encrypt(host, Keys[0]);
            Assert.Equal(0, hosts.Encryption(host, Keys[0]).Apply(hosts.Ipsec[host]));
        }

        Assert.Equal(IPStatus.Success, hosts.Ping(0));
        Assert.Equal(IPStatus.Success, hosts.Ping(1));
        Exchange(here, there, largest);

        List<int> heard = wire.Read();
        Assert.Equal(6, heard.Count(static p => p == PacketRecorder.Esp));
        Assert.DoesNotContain(heard, static p => p is PacketRecorder.Udp or PacketRecorder.Fragment);
        Assert.Equal([3UL, 3UL, 3UL, 3UL], hosts.Ipsec.SelectMany(static i => i.GetAssociations()).Select(static a => a.Packets));
    }

    [Fact]
    public async Task KeysChange_WhilePacketsFlow_AndNoneIsLost()
    {
        using var hosts = new TunnelHosts();
        for (int host = 0; host < 2; host++)
        {
            hosts.Filter(host);
            hosts.Encrypt(host, Keys[0]);
        }

        using Socket here = hosts.Udp(0);
        using Socket there = hosts.Udp(1);
        int answered = 0;
        bool isOver = false;
        Task echo = Task.Factory.StartNew(() => Echo(there), TaskCreationOptions.LongRunning);
        Task stream = Task.Factory.StartNew(Stream, TaskCreationOptions.LongRunning);
        AwaitAnswers();
        VxlanKey[][] steps =
        [
            [Keys[0], Keys[1]],
            [Keys[1], Keys[0]],
            [Keys[1]],
            [Keys[1], Keys[2]],
            [Keys[2], Keys[1]],
            [Keys[2]],
        ];
        for (int step = 0; step < steps.Length; step++)
        {
            // The hosts apply the change at different times and in varying order.
            hosts.Encrypt(step % 2, steps[step]);
            AwaitAnswers();
            hosts.Encrypt(1 - (step % 2), steps[step]);
            AwaitAnswers();
        }

        Volatile.Write(ref isOver, true);
        await stream;
        here.Send(Array.Empty<byte>());
        await echo;
        Assert.All(hosts.Ipsec, static host => Assert.Equal(2, host.GetAssociations().Count(static a => a.Packets > 0)));
        Assert.All(hosts.Ipsec, static host => Assert.Equal(2, host.GetAssociations().Count));

        // Eight packets are in flight at any time, and each of them must come back.
        void Stream()
        {
            byte[] got = new byte[4];
            for (int next = 0; !Volatile.Read(ref isOver); next += 8)
            {
                for (int i = 0; i < 8; i++)
                {
                    here.Send(BitConverter.GetBytes(next + i));
                }

                for (int i = 0; i < 8; i++)
                {
                    here.Receive(got);
                    Assert.Equal(next + i, BitConverter.ToInt32(got));
                }

                Interlocked.Add(ref answered, 8);
            }
        }

        void AwaitAnswers()
        {
            int enough = Volatile.Read(ref answered) + 100;
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref answered) >= enough || stream.IsCompleted, TestLimits.Hang));
            Assert.False(stream.IsCompleted, stream.Exception?.ToString());
        }
    }

    [Fact]
    public void WhatComesInClear_IsRejected()
    {
        using var hosts = new TunnelHosts();
        using Socket here = hosts.Udp(0);
        using Socket there = hosts.Udp(1);
        using PacketRecorder wire = hosts.Listen();
        hosts.Encrypt(1, Keys[0]);

        // Without the rule, the packet is accepted.
        here.Send([1]);
        Assert.Equal(1, Receive(there));
        hosts.Filter(1);
        here.Send([2]);
        hosts.Encrypt(0, Keys[0]);
        here.Send([3]);

        // Packets arrive in order, so the earlier packet must have been dropped.
        Assert.Equal(3, Receive(there));
        Assert.Equal(
            [PacketRecorder.Udp, PacketRecorder.Udp, PacketRecorder.Esp],
            wire.Read().Where(static p => p is PacketRecorder.Udp or PacketRecorder.Esp)
        );
    }

    [Fact]
    public void WhatGoesToAnUnknownPeer_IsLostRatherThanSentInClear()
    {
        using var hosts = new TunnelHosts();
        using Socket here = hosts.Udp(0);
        using Socket there = hosts.Udp(1);
        using PacketRecorder wire = hosts.Listen();
        hosts.Encrypt(1, Keys[0]);
        (hosts.Encryption(0, Keys[0]) with { Peers = [] }).Apply(hosts.Ipsec[0]);

        here.Send([1]);
        hosts.Encrypt(0, Keys[0]);
        here.Send([2]);

        Assert.Equal(2, Receive(there));
        Assert.Equal([PacketRecorder.Esp], wire.Read().Where(static p => p is PacketRecorder.Udp or PacketRecorder.Esp));
    }

    [Fact]
    public void RestartedHost_WithTheSameKey_IsReachableImmediately()
    {
        using var hosts = new TunnelHosts();
        using Socket here = hosts.Udp(0);
        using Socket there = hosts.Udp(1);
        for (int host = 0; host < 2; host++)
        {
            hosts.Filter(host);
            hosts.Encrypt(host, Keys[0]);
        }

        for (int i = 0; i < 100; i++)
        {
            Exchange(here, there, [1]);
        }

        hosts.Encrypt(0);
        Assert.Empty(hosts.Ipsec[0].GetAssociations());
        hosts.Encrypt(0, Keys[0]);
        Exchange(here, there, [2]);

        // Another cluster may use the same tag for a different key, in which case the old security associations must be replaced.
        var other = new VxlanKey(Keys[0].Tag, Keys[1].Value);
        Assert.Equal(4, hosts.Encryption(0, other).Apply(hosts.Ipsec[0]));
        here.Send([3]);
        hosts.Encrypt(1, other);
        Exchange(here, there, [4]);
    }

    private static void Exchange(Socket here, Socket there, byte[] data)
    {
        byte[] got = new byte[2000];
        here.Send(data);
        Assert.Equal(data, got[..there.Receive(got)]);
        there.Send(data);
        Assert.Equal(data, got[..here.Receive(got)]);
    }

    private static int Receive(Socket socket)
    {
        byte[] data = new byte[1];
        socket.Receive(data);
        return data[0];
    }

    private static void Echo(Socket socket)
    {
        byte[] data = new byte[4];
        while (socket.Receive(data) is > 0 and int length)
        {
            socket.Send(data, length, SocketFlags.None);
        }
    }
}
