// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>Converts the ACLs that <c>tar --acls</c> writes, such as <c>user:1000:rw-</c>, to the kernel's format. See acl(5).</summary>
internal static class TextAcl
{
    public static byte[] ToAttribute(string text)
    {
        const int version = 2;
        List<long> entries = [];
        foreach (string line in text.Split([',', '\n'], StringSplitOptions.RemoveEmptyEntries))
        {
            string[] fields = line.Split('#')[0].Trim().Split(':');
            bool isNamed = fields.Length > 2 && fields[1].Length > 0;
            long tag = fields[0] switch
            {
                _ when fields.Length < 3 => throw TarFormat.Invalid("an ACL is damaged"),
                "user" => isNamed ? 2 : 1,
                "group" => isNamed ? 8 : 4,
                "mask" => 16,
                "other" => 32,
                _ => throw TarFormat.Invalid("an ACL is damaged"),
            };
            uint id = uint.MaxValue;
            if (isNamed && !uint.TryParse(fields.Length > 3 ? fields[3] : fields[1], out id))
            {
                throw TarFormat.Invalid($"an ACL has the name {RawPath.Quote(fields[1])} instead of an ID. Create it with tar --xattrs");
            }

            long permissions = Bit(fields[2], 'r', 4) | Bit(fields[2], 'w', 2) | Bit(fields[2], 'x', 1);
            entries.Add((tag << 48) | ((long)id << 16) | permissions);
        }

        // The kernel wants them ordered by tag.
        entries.Sort();
        List<byte> bytes = [.. BitConverter.GetBytes(version)];
        entries.ForEach(entry => bytes.AddRange(BitConverter.GetBytes((entry >> 48) | ((entry & 7) << 16) | (entry >> 16 << 32))));
        return [.. bytes];

        static long Bit(string letters, char letter, long bit) => letters.Contains(letter, StringComparison.Ordinal) ? bit : 0;
    }
}
