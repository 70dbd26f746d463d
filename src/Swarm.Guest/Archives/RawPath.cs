// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Guest;

/// <summary>Converts paths that have one character per byte, so that names which aren't UTF-8 survive.</summary>
internal static class RawPath
{
    private const int MaxShownLength = 300;

    public static string From(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public static string FromText(string text) => From(Encoding.UTF8.GetBytes(text));

    public static byte[] ToBytes(string path) => Encoding.Latin1.GetBytes(path);

    public static byte[] ToName(string name) => ToBytes(name + '\0');

    public static string Join(string directory, string name) => directory.Length == 0 ? name : $"{directory}/{name}";

    /// <summary>Returns whether a relative path is a directory, or is below it.</summary>
    public static bool IsWithin(string path, string directory) =>
        directory.Length == 0
        || (path.StartsWith(directory, StringComparison.Ordinal) && (path.Length == directory.Length || path[directory.Length] == '/'));

    public static string Quote(string path)
    {
        string shown = path.Length > MaxShownLength ? $"...{path[^MaxShownLength..]}" : path;
        return $"'{Encoding.UTF8.GetString(ToBytes(shown.Length > 0 ? shown : "."))}'";
    }

    /// <summary>Describes the failure of the last call.</summary>
    public static GuestException Failed(string action, string path)
    {
        int errno = LibC.Errno;
        GuestException error = GuestException.FromErrno($"{action} {Quote(path)}", errno);

        // The node takes NotFound to mean that all files are gone.
        return error.Code == GuestError.NotFound ? new GuestException(GuestError.FailedPrecondition, error.Message) : error;
    }

    public static void Check(long result, string action, string path)
    {
        if (result < 0)
        {
            throw Failed(action, path);
        }
    }
}
