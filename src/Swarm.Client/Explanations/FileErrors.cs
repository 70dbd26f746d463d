// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Explains why a file cannot be read.</summary>
internal static class FileErrors
{
    /// <summary>Gets the reason. Directories are special-cased because the exception would say only that access is denied.</summary>
    public static string Explain(string path, Exception e) => Directory.Exists(path) ? "it is a directory, not a file" : e.Message;
}
