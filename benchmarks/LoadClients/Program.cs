// SPDX-License-Identifier: Apache-2.0
// Clients that send requests to a running cluster. The program needs no package of the toolkit, so it builds and starts quickly.
switch (args)
{
    case ["mesh", .. string[] rest]:
        return await MeshLoad.MeshClient.RunAsync(rest);
    case ["anonymous", .. string[] rest]:
        return await AnonymousLoad.AnonymousClients.RunAsync(rest);
    default:
        Console.Error.WriteLine("usage: LoadClients mesh|anonymous ARGUMENT...");
        return 2;
}
