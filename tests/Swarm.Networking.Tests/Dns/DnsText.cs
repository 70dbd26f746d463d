// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

/// <summary>Creates queries as bytes, and converts responses to text that is easy to compare.</summary>
internal static class DnsText
{
    public static byte[] Query(string name, DnsRecordType type = DnsRecordType.A, ushort id = 7, int edns = 0)
    {
        byte[] bytes = new byte[300];
        var writer = new DnsWriter(bytes, id, DnsFlags.RecursionDesired);
        Assert.True(writer.TryAddQuestion(DnsName.Create(name), type));
        Assert.True(edns == 0 || writer.TryAddEdns((ushort)edns));
        return bytes[..writer.Length];
    }

    /// <summary>Returns the response code, "cut" if the response is truncated, and the data of all records in order.</summary>
    public static string Read(ReadOnlySpan<byte> answer)
    {
        Assert.True(DnsMessage.TryRead(answer, out DnsMessage message), Convert.ToHexStringLower(answer));
        Assert.Equal(DnsFlags.Response, message.Flags & DnsFlags.Response);
        return string.Join(
            ' ',
            [message.ResponseCode.ToString(), .. (string[])((message.Flags & DnsFlags.Truncated) != 0 ? ["cut"] : []), .. Data(message)]
        );
    }

    public static List<string> Data(DnsMessage message)
    {
        var data = new List<string>();
        foreach (DnsRecord record in message.Answers)
        {
            if (record.TryGetAddress(out IPAddress? address))
            {
                data.Add(address.ToString());
            }
            else
            {
                data.Add(record.TryGetName(out DnsName name) ? name.ToString() : "?");
            }
        }

        return data;
    }
}
